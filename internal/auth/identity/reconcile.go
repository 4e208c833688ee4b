package identity

import (
	"context"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Applier is the part of a storage.Store that ReconcileConfigured uses.
type Applier interface {
	Viewer
	Apply(ctx context.Context, req storage.Request) (storage.Result, error)
}

// ReconcileConfigured makes the stored grants and tokens that are managed by the configuration match the given ones. It
// leaves all other grants and tokens alone. If nothing differs, it writes nothing.
func ReconcileConfigured(ctx context.Context, store Applier, term uint64, grants []model.Grant, tokens []model.AccessToken, now time.Time) error {
	var put storage.PutAccess
	var remove storage.DeleteAccess
	_, err := store.View(ctx, storage.ReadOptions{}, func(r storage.Reader) (err error) {
		put, remove, err = differences(r, grants, tokens, now)
		return err
	})
	if err != nil {
		return fmt.Errorf("read the access rights: %w", err)
	}
	if len(put.Records) > 0 {
		result, err := store.Apply(ctx, storage.Request{Command: put, LeaderTerm: term})
		if err != nil {
			return fmt.Errorf("store the configured grants: %w", err)
		}
		if len(remove.Keys) > 0 {
			_, err := store.View(ctx, storage.ReadOptions{MinIndex: result.Index}, func(r storage.Reader) (err error) {
				remove.Seen, err = storage.AccessIndex(r)
				return err
			})
			if err != nil {
				return fmt.Errorf("read the access rights: %w", err)
			}
		}
	}
	if len(remove.Keys) > 0 {
		if _, err := store.Apply(ctx, storage.Request{Command: remove, LeaderTerm: term}); err != nil {
			return fmt.Errorf("remove grants that are not configured any more: %w", err)
		}
	}
	return nil
}

// differences returns the puts and deletions that make the stored records match the configured grants and tokens.
func differences(r storage.Reader, grants []model.Grant, tokens []model.AccessToken, now time.Time) (put storage.PutAccess, remove storage.DeleteAccess, err error) {
	if put.Seen, err = storage.AccessIndex(r); err != nil {
		return put, remove, err
	}
	remove.Seen = put.Seen
	wanted := map[string]bool{}
	for _, g := range grants {
		key := storage.GrantRecord(g.ID())
		wanted[key] = true
		// Skip a grant that already exists. If a person created the grant, it is not marked as managed by the
		// configuration, so removing it from the configuration later does not delete it.
		if present, err := r.Get([]byte(storage.AccessPrefix + key)); err != nil || present != nil {
			if err != nil {
				return put, remove, err
			}
			continue
		}
		g.ManagedBy, g.CreatedAt = model.ManagedByConfig, now.UTC()
		record, err := storage.NewGrantRecord(g)
		if err != nil {
			return put, remove, err
		}
		put.Records = append(put.Records, record)
	}
	for _, t := range tokens {
		wanted[storage.TokenRecord(t.ID)] = true
		present, there, err := storage.ReadToken(r, t.ID)
		if err != nil {
			return put, remove, err
		}
		if there && len(present.Secrets) == 1 && present.Secrets[0].SHA256 == t.Secrets[0].SHA256 && present.ExpiresAt.Equal(t.ExpiresAt) && present.Name == t.Name {
			continue
		}
		t.ManagedBy, t.CreatedAt = model.ManagedByConfig, now.UTC()
		record, err := storage.NewTokenRecord(t)
		if err != nil {
			return put, remove, err
		}
		put.Records = append(put.Records, record)
	}
	remove.Keys, err = unwanted(r, wanted)
	return put, remove, err
}

// unwanted returns the keys of the stored grants and tokens that came from the configuration, but are no longer in it.
func unwanted(r storage.Reader, wanted map[string]bool) (keys []string, err error) {
	present, err := storage.ListGrants(r)
	if err != nil {
		return nil, err
	}
	for _, g := range present {
		if key := storage.GrantRecord(g.ID()); g.ManagedBy == model.ManagedByConfig && !wanted[key] {
			keys = append(keys, key)
		}
	}
	tokens, err := storage.ListTokens(r)
	for _, t := range tokens {
		if key := storage.TokenRecord(t.ID); t.ManagedBy == model.ManagedByConfig && !wanted[key] {
			keys = append(keys, key)
		}
	}
	return keys, err
}
