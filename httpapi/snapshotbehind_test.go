package httpapi

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/httpapi/internal/nodes"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/backup"
	"github.com/oprc/oprc-pm/storage/memory"
	"github.com/oprc/oprc-pm/storage/overlay"
)

// behindStore is the store of a node that has not seen the newest changes: its local state is
// stale.
type behindStore struct {
	storage.Store
	before storage.Reader
}

func (b *behindStore) View(ctx context.Context, opts storage.ReadOptions, fn func(storage.Reader) error) (storage.ReadInfo, error) {
	if b.before == nil || opts.Consistency != storage.Stale || opts.MinIndex > 0 {
		return b.Store.View(ctx, opts, fn)
	}
	return storage.ReadInfo{Index: 1}, fn(b.before)
}

// fall keeps the state as it is now.
func (b *behindStore) fall(t *testing.T) {
	t.Helper()
	empty := memory.New(nil)
	defer func() { _ = empty.Close() }()
	_, err := b.Store.View(t.Context(), storage.ReadOptions{}, func(now storage.Reader) error {
		_, err := empty.View(t.Context(), storage.ReadOptions{}, func(r storage.Reader) error {
			copied := overlay.New(r)
			b.before = copied
			return now.Scan(nil, nil, func(key, value []byte) (bool, error) {
				return true, copied.Put(append([]byte{}, key...), append([]byte{}, value...))
			})
		})
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// wholeState makes and restores backups, and counts how often.
type wholeState struct {
	web.Snapshots
	saved, restored int
}

func (w *wholeState) Save(context.Context, io.Writer, storage.Consistency, func(backup.Header) error) error {
	w.saved++
	return errors.New("not in this test")
}

func (w *wholeState) Restore(context.Context, io.ReadSeeker, backup.RestoreOptions) (backup.Header, storage.Result, error) {
	w.restored++
	return backup.Header{}, storage.Result{}, nil
}

// TestNodeThatIsBehindGivesNoBackup: a former admin can neither save nor restore a backup on any
// node, even one that has not yet seen the revocation.
func TestNodeThatIsBehindGivesNoBackup(t *testing.T) {
	t.Parallel()
	b, state := &behindStore{}, &wholeState{}
	g := newGuardedWith(t, config.AuthEnforce, func(d *Deps) { b.Store, d.Store, d.Snapshots = d.Store, b, state })
	revoked, token := g.issue(model.RoleAdmin, time.Hour)
	b.fall(t)
	if got := g.call("POST", nodes.SnapshotPath, "Bearer "+token, nearby, "x").Response.StatusCode(); got != 200 || state.restored != 1 {
		t.Fatalf("restore by an admin: status %d", got)
	}
	g.change(func(seen uint64) storage.Command {
		return storage.DeleteAccess{Seen: seen, Keys: []string{storage.TokenRecord(revoked.ID)}}
	})
	for _, method := range []string{"GET", "POST"} {
		if got := g.call(method, nodes.SnapshotPath, "Bearer "+token, nearby, "x").Response.StatusCode(); got != 401 {
			t.Errorf("%s with a revoked token: status %d", method, got)
		}
	}
	if state.saved != 0 || state.restored != 1 {
		t.Errorf("the state was saved %d times, and restored %d times", state.saved, state.restored)
	}
}
