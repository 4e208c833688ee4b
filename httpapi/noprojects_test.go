package httpapi

import (
	"bytes"
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// recordingStore keeps the kinds of all commands that it is given.
type recordingStore struct {
	storage.Store
	mu    sync.Mutex
	kinds map[byte]bool
}

func (s *recordingStore) Apply(ctx context.Context, r storage.Request) (storage.Result, error) {
	encoded, err := fsm.EncodeProposal(storage.Proposal{Request: r})
	if err != nil {
		return storage.Result{}, err
	}
	s.mu.Lock()
	s.kinds[fsm.PeekKind(encoded)] = true
	s.mu.Unlock()
	return s.Store.Apply(ctx, r)
}

// lastKindWithoutProjects is the newest kind that releases without projects know.
const lastKindWithoutProjects = 27

// TestNothingNewWithoutProjects: as long as there are none, nothing is proposed or stored that a
// release without them would not have written.
func TestNothingNewWithoutProjects(t *testing.T) {
	t.Parallel()
	store := &recordingStore{kinds: map[byte]bool{}}
	w := newGuardedWith(t, config.AuthEnforce, func(d *Deps) {
		store.Store = d.Store
		d.Store = store
	})
	_, admin := w.issue(model.RoleAdmin, time.Hour)
	_, developer := w.issue(model.RoleDeveloper, time.Hour)
	call := func(token, method, path, body string) {
		t.Helper()
		if ctx := w.call(method, path, "Bearer "+token, nearby, body); ctx.Response.StatusCode() >= 300 {
			t.Errorf("%s %s: status %d: %s", method, path, ctx.Response.StatusCode(), ctx.Response.Body())
		}
	}
	call(admin, "PUT", "/api/v1/clusters/east", `{"name":"east","base_url":"http://127.0.0.1:1"}`)
	call(admin, "POST", "/api/v1/access/tokens", `{"name":"ci","role":"developer"}`)
	call(admin, "POST", "/api/v1/access/grants", `{"principal":"corp:ann","role":"viewer"}`)
	call(developer, "PUT", "/api/v1/packages/p", `{"name":"p","classes":[{"key":"C"}]}`)
	call(developer, "PUT", "/api/v1/deployments/d", `{"key":"d","package_name":"p","class_key":"C","target_envs":["east"]}`)
	call(developer, "PUT", "/api/v1/runtime-states/s", `{"key":"s","class_key":"C","deployment_id":"d"}`)
	call(developer, "PUT", "/api/v1/packages/r", `{"name":"r"}`)
	call(developer, "PUT", "/api/v1/packages/q", `{"name":"q","dependencies":["r"]}`)
	call(developer, "DELETE", "/api/v1/packages/p?cascade=true", "")
	store.mu.Lock()
	defer store.mu.Unlock()
	for kind := range store.kinds {
		if kind > lastKindWithoutProjects {
			t.Errorf("a command of kind %d was proposed", kind)
		}
	}
	_, err := w.store.View(t.Context(), storage.ReadOptions{}, func(r storage.Reader) error {
		return r.Scan(nil, nil, func(key, value []byte) (bool, error) {
			isGrant := strings.HasPrefix(string(key), storage.AccessPrefix+"grants/")
			if !isGrant && bytes.Contains(value, []byte(`"project"`)) || bytes.Contains(key, []byte("project")) {
				t.Errorf("%s says something of a project: %s", key, value)
			}
			return true, nil
		})
	})
	if err != nil {
		t.Fatal(err)
	}
}
