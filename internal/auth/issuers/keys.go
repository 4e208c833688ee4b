package issuers

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

const (
	// keysInterval is how often an issuer's keys are fetched, so that a key that the issuer has withdrawn stops
	// working.
	keysInterval = 10 * time.Minute
	// minFetchInterval is the minimum time between fetches on demand. Anyone can trigger such a fetch by sending a
	// token with an unknown key id.
	minFetchInterval = 30 * time.Second
	// keysLifetime is how long keys stay valid if they cannot be refreshed.
	keysLifetime = 24 * time.Hour
)

// keySet is the public keys of an issuer.
type keySet interface {
	// find returns the keys that match an id, or all keys if id is empty. It returns an error if
	// the keys are not known.
	find(ctx context.Context, id string) ([]jose.JSONWebKey, error)
	// findNewer is like find, but fetches the keys again first. Use it when no key from find verifies a token's
	// signature: not every issuer gives a new key a new id, or any id.
	findNewer(ctx context.Context, id string) ([]jose.JSONWebKey, error)
	// run refreshes the keys until ctx is done.
	run(ctx context.Context)
}

// parseKeys parses a key set, and keeps only the public keys for signatures.
func parseKeys(document []byte) ([]jose.JSONWebKey, error) {
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if err := json.Unmarshal(document, &set); err != nil {
		return nil, fmt.Errorf("read keys: %w", err)
	}
	var keys []jose.JSONWebKey
	for _, one := range set.Keys {
		var key jose.JSONWebKey
		// A key type that the library does not know must not invalidate the other keys.
		if key.UnmarshalJSON(one) == nil && key.Valid() && key.IsPublic() && key.Use != "enc" {
			keys = append(keys, key)
		}
	}
	if len(keys) == 0 {
		return nil, fmt.Errorf("read keys: there is no public key for signatures among %d", len(set.Keys))
	}
	return keys, nil
}

// matching returns the keys that match an id.
func matching(keys []jose.JSONWebKey, id string) []jose.JSONWebKey {
	if id == "" {
		return keys
	}
	var found []jose.JSONWebKey
	for _, key := range keys {
		if key.KeyID == id {
			found = append(found, key)
		}
	}
	return found
}

// remoteKeys are fetched from the issuer.
type remoteKeys struct {
	name   string
	fetch  func(ctx context.Context) ([]jose.JSONWebKey, error)
	now    func() time.Time
	logger *slog.Logger
	// asking is a semaphore of size one, held by the goroutine that fetches the keys. Other goroutines wait for its
	// result.
	asking chan struct{}

	// mu guards all below.
	mu   sync.Mutex
	keys []jose.JSONWebKey
	// since is when the keys were fetched, asked is the time of the last attempt, and failure is
	// that attempt's error.
	since, asked time.Time
	failure      error
}

func newRemoteKeys(name string, from *issuerEndpoint, now func() time.Time, logger *slog.Logger) *remoteKeys {
	return &remoteKeys{name: name, fetch: from.keys, now: now, logger: logger, asking: make(chan struct{}, 1)}
}

// known returns the keys for an id. It returns false if the keys are too old or were never fetched.
func (k *remoteKeys) known(id string) ([]jose.JSONWebKey, bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.keys == nil || k.now().Sub(k.since) >= keysLifetime {
		return nil, false
	}
	return matching(k.keys, id), true
}

// find implements keySet.
func (k *remoteKeys) find(ctx context.Context, id string) ([]jose.JSONWebKey, error) {
	if keys, _ := k.known(id); len(keys) > 0 {
		return keys, nil
	}
	return k.findNewer(ctx, id)
}

// findNewer implements keySet.
func (k *remoteKeys) findNewer(ctx context.Context, id string) ([]jose.JSONWebKey, error) {
	if err := k.refresh(ctx, minFetchInterval); err != nil {
		return nil, err
	}
	if keys, fresh := k.known(id); fresh {
		return keys, nil
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return nil, &model.Error{Code: model.CodeUnavailable, Err: k.failure,
		Message: fmt.Sprintf("the keys of the issuer %s are unavailable, so its tokens cannot be verified: the log of this node says why", k.name)}
}

// refresh fetches the keys, unless the last attempt was less than interval ago. A failed fetch is
// recorded, not returned. refresh returns an error only if ctx is done.
func (k *remoteKeys) refresh(ctx context.Context, interval time.Duration) error {
	select {
	case k.asking <- struct{}{}:
		defer func() { <-k.asking }()
	case <-ctx.Done():
		return ctx.Err()
	}
	k.mu.Lock()
	recent := !k.asked.IsZero() && k.now().Sub(k.asked) < interval
	k.mu.Unlock()
	if recent {
		return nil
	}
	keys, err := k.fetch(ctx)
	if err != nil && ctx.Err() != nil {
		return ctx.Err() // the caller ran out of time, which says nothing about the issuer
	}
	k.mu.Lock()
	failed := k.failure != nil
	k.asked, k.failure = k.now(), err
	if err == nil {
		k.keys, k.since = keys, k.asked
	}
	since := k.since
	k.mu.Unlock()
	switch {
	case err != nil && !failed:
		k.logger.Warn("the keys of an issuer cannot be fetched; the cached keys are valid for a day", "known_since", since, "err", err)
	case err == nil && failed:
		k.logger.Info("the keys of an issuer can be fetched again")
	}
	return nil
}

// run implements keySet.
func (k *remoteKeys) run(ctx context.Context) {
	for {
		pause := keysInterval
		if err := k.refresh(ctx, minFetchInterval); err == nil && k.failed() {
			pause = minFetchInterval
		}
		if !wait.For(ctx, pause) {
			return
		}
	}
}

func (k *remoteKeys) failed() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.failure != nil
}
