package identity

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/memory"
)

// TestCVE202015115TokenText: nobody chooses a secret that can be guessed; what is mistyped is
// no token.
func TestCVE202015115TokenText(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	for range 200 {
		id := NewID()
		token, err := NewToken(id)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := IDOf(token); got != id || err != nil || seen[token] || len(token) != 67 {
			t.Fatalf("%s: id %q, %v", token, got, err)
		}
		seen[token] = true
		for i := range len(token) {
			other := []byte(token)
			if other[i]++; other[i] > 'z' {
				other[i] = 'a'
			}
			if _, err := IDOf(string(other)); !IsCredentialRejected(err) {
				t.Fatalf("%s was taken, which is %s with a slip", other, token)
			}
		}
	}
}

func FuzzIDOf(f *testing.F) {
	token, err := NewToken(NewID())
	if err != nil {
		f.Fatal(err)
	}
	f.Add(token)
	f.Add("oprc__")
	f.Fuzz(func(t *testing.T, text string) {
		if id, err := IDOf(text); err == nil && (!ValidID(id) || len(text) != 67) || err != nil && strings.Contains(err.Error(), text) && len(text) > 20 {
			t.Errorf("%q: id %q, %v", text, id, err)
		}
	})
}

type world struct {
	testing.TB
	store *memory.Store
	guard *Authenticator
	now   time.Time
}

func newWorld(t testing.TB) *world {
	w := &world{TB: t, store: memory.New(fsm.NewMachine()), now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}
	t.Cleanup(func() { _ = w.store.Close() })
	w.guard = NewAuthenticator(w.store, nil, func() time.Time { return w.now })
	return w
}

func (w *world) put(t model.AccessToken) {
	w.Helper()
	record, err := storage.NewTokenRecord(t)
	if err != nil {
		w.Fatal(err)
	}
	var seen uint64
	_, err = w.store.View(w.Context(), storage.ReadOptions{}, func(r storage.Reader) (err error) {
		seen, err = storage.AccessIndex(r)
		return err
	})
	if err == nil {
		_, err = w.store.Apply(w.Context(), storage.Request{Command: storage.PutAccess{Seen: seen, Records: []storage.AccessRecord{record}}})
	}
	if err != nil {
		w.Fatal(err)
	}
}

func (w *world) find(token string, want error) {
	w.Helper()
	c, err := w.guard.Authenticate(w.Context(), token)
	if !errors.Is(err, want) {
		w.Errorf("find: %+v, %v, want %v", c, err, want)
	}
	if err != nil {
		return
	}
	if again := w.guard.CachedCaller(HashOf([]byte(token))); again == nil || again.Principal != c.Principal {
		w.Error("a verified caller is not remembered")
	}
}

// TestRotation: the previous secret stays valid for a day, older ones are invalid, and the token
// gets its original lifetime again.
func TestRotation(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	token, first, err := Issue("ci", "", 90*24*time.Hour, w.now)
	if err != nil {
		t.Fatal(err)
	}
	w.put(token)
	w.find(first, nil)
	w.now = w.now.Add(80 * 24 * time.Hour)
	token, second, err := Rotate(token, w.now)
	if err != nil {
		t.Fatal(err)
	}
	w.put(token)
	w.find(first, nil)
	w.find(second, nil)
	w.now = w.now.Add(24 * time.Hour)
	w.find(first, ErrExpired)
	w.find(second, nil)
	w.now = w.now.Add(88 * 24 * time.Hour)
	w.find(second, nil)
	w.now = w.now.Add(24 * time.Hour)
	w.find(second, ErrExpired)
	if _, err := w.guard.Recheck(t.Context(), &Caller{ExpiresAt: w.now}); !errors.Is(err, ErrExpired) {
		t.Errorf("a caller whose time is over: %v", err)
	}
}

// TestStoredHashIsNoToken covers a bug fixed in rqlite v8.12.0: the stored hash was accepted as the
// secret.
func TestStoredHashIsNoToken(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	token, text, err := Issue("", "", time.Hour, w.now)
	if err != nil {
		t.Fatal(err)
	}
	w.put(token)
	w.find(token.Secrets[0].SHA256, ErrMalformed)
	other, err := NewToken(token.ID)
	if err != nil {
		t.Fatal(err)
	}
	w.find(other, ErrUnknown)
	w.find(text, nil)
}

// TestKeep: the configured records come and go with the configuration; those of people stay.
func TestKeep(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	theirs, text, err := Issue("theirs", "", time.Hour, w.now)
	if err != nil {
		t.Fatal(err)
	}
	w.put(theirs)
	first, admin, err := Issue("first", "", time.Hour, w.now)
	if err != nil {
		t.Fatal(err)
	}
	grant := model.Grant{Principal: first.Principal(), Role: model.RoleAdmin, Project: model.AllProjects}
	keep := func(grants []model.Grant, tokens []model.AccessToken) uint64 {
		t.Helper()
		if err := ReconcileConfigured(t.Context(), w.store, 0, grants, tokens, w.now); err != nil {
			t.Fatal(err)
		}
		return w.store.Status().AppliedIndex
	}
	index := keep([]model.Grant{grant}, []model.AccessToken{first})
	if c, err := w.guard.Authenticate(t.Context(), admin); err != nil || c.Role != model.RoleAdmin {
		t.Errorf("the configured admin: %+v, %v", c, err)
	}
	if again := keep([]model.Grant{grant}, []model.AccessToken{first}); again != index {
		t.Error("keeping what is there wrote something")
	}
	keep(nil, nil)
	w.find(admin, ErrUnknown)
	w.find(text, nil)
}
