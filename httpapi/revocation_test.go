package httpapi_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/backup"
)

// holder is a token and the grant that gives it a role.
type holder struct {
	stored model.AccessToken
	grant  model.Grant
	header string
}

// changeAccess commits what command makes of the present access index.
func (a *api) changeAccess(command func(seen uint64) storage.Command) {
	a.t.Helper()
	var seen uint64
	_, err := a.store.View(a.t.Context(), storage.ReadOptions{}, func(r storage.Reader) (err error) {
		seen, err = storage.AccessIndex(r)
		return err
	})
	if err == nil {
		_, err = a.store.Apply(a.t.Context(), storage.Request{Command: command(seen)})
	}
	if err != nil {
		a.t.Fatal(err)
	}
}

func (a *api) putAccess(records ...storage.AccessRecord) {
	a.t.Helper()
	a.changeAccess(func(seen uint64) storage.Command { return storage.PutAccess{Seen: seen, Records: records} })
}

func (a *api) deleteAccess(keys ...string) {
	a.t.Helper()
	a.changeAccess(func(seen uint64) storage.Command { return storage.DeleteAccess{Seen: seen, Keys: keys} })
}

func (a *api) tokenRecord(token model.AccessToken) storage.AccessRecord {
	a.t.Helper()
	record, err := storage.NewTokenRecord(token)
	if err != nil {
		a.t.Fatal(err)
	}
	return record
}

func (a *api) holder(role model.Role) holder {
	a.t.Helper()
	stored, token, err := identity.Issue(string(role), "test", time.Hour, time.Now())
	if err != nil {
		a.t.Fatal(err)
	}
	grant := model.Grant{Principal: stored.Principal(), Role: role, Project: model.AllProjects}
	record, err := storage.NewGrantRecord(grant)
	if err != nil {
		a.t.Fatal(err)
	}
	a.putAccess(a.tokenRecord(stored), record)
	return holder{stored, grant, "Authorization: Bearer " + token}
}

// TestCVE20250937WatchesEndWithTheirRight: an open watch ends when the right to it does, also
// while nothing else changes, and tells nothing that came after. Others go on.
//
// Fault: A right ends while a watch is open.
// Expected: The watch ends at once, and shows nothing that came after.
func TestCVE20250937WatchesEndWithTheirRight(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		take func(a *api, h holder)
		want string
	}{
		"token revoked": {
			func(a *api, h holder) { a.deleteAccess(storage.TokenRecord(h.stored.ID)) }, `"unauthenticated"`,
		},
		"token expired": {
			func(a *api, h holder) {
				h.stored.ExpiresAt = time.Now().Add(50 * time.Millisecond)
				a.putAccess(a.tokenRecord(h.stored))
			}, `"unauthenticated"`,
		},
		"grant taken away": {
			func(a *api, h holder) { a.deleteAccess(storage.GrantRecord(h.grant.ID())) }, `"forbidden"`,
		},
	} {
		for _, query := range []string{"", "?kind=runtime_state"} {
			t.Run(name+query, func(t *testing.T) {
				t.Parallel()
				a := start(t, options{config: func(c *httpapi.Config) {
					c.Auth, c.WatchHeartbeat = config.AuthEnforce, time.Hour // nothing but the change ends it
				}})
				one, other := a.holder(model.RoleViewer), a.holder(model.RoleDeveloper)
				ends, stays := a.watch(query, one.header), a.watch("", other.header)
				late := time.AfterFunc(patience, func() { _ = ends.resp.Body.Close() })
				defer late.Stop()
				tt.take(a, one)
				last := ends.event()
				if last.event != "error" || !strings.Contains(last.data, tt.want) {
					t.Errorf("the stream told %+v, want an error %s", last, tt.want)
				}
				a.must(a.do(call{"PUT", pkgs + "/late", `{"name":"late"}`, []string{other.header}}), 201)
				if more, open := ends.next(); open {
					t.Errorf("the stream went on with %+v", more)
				}
				if got := stays.change(); got.Key != "late" {
					t.Errorf("another stream told %s", got)
				}
			})
		}
	}
}

// A request that waits for the outcome of its change returns as soon as its caller loses the right
// to see that outcome.
func TestWaitEndsWithTheRight(t *testing.T) {
	t.Parallel()
	a := start(t, options{config: func(c *httpapi.Config) { c.Auth = config.AuthEnforce }})
	one, other := a.holder(model.RoleDeveloper), a.holder(model.RoleDeveloper)
	a.must(a.do(call{"PUT", pkgs + "/shop", `{"name":"shop","classes":[{"key":"c"}]}`, []string{other.header}}), 201)
	answered := make(chan answer, 1)
	go func() {
		answered <- a.do(call{"PUT", "/api/v1/deployments/d?wait=5m", `{"key":"d","package_name":"shop","class_key":"c"}`, []string{one.header}})
	}()
	for stored := 0; stored != 200; {
		stored = a.do(call{"GET", "/api/v1/deployments/d", "", []string{other.header}}).status
	}
	a.deleteAccess(storage.TokenRecord(one.stored.ID))
	select {
	case got := <-answered:
		a.must(got, 202)
	case <-time.After(patience):
		t.Error("the request waits on")
	}
}

// secondPart is a store that does something before the second part of a long list is read.
type secondPart struct {
	storage.Store
	once sync.Once
	do   func()
}

func (s *secondPart) View(ctx context.Context, opts storage.ReadOptions, fn func(storage.Reader) error) (storage.ReadInfo, error) {
	if opts.MinIndex > 0 {
		s.once.Do(s.do)
	}
	return s.Store.View(ctx, opts, fn)
}

// A long list is read as it is sent. What is read after the right to it was taken away is not sent.
func TestListsEndWithTheirRight(t *testing.T) {
	t.Parallel()
	for name, take := range map[string]func(h holder) string{
		"token revoked":    func(h holder) string { return storage.TokenRecord(h.stored.ID) },
		"grant taken away": func(h holder) string { return storage.GrantRecord(h.grant.ID()) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := &secondPart{}
			a := start(t, options{
				config: func(c *httpapi.Config) { c.Auth, c.ListChunkBytes = config.AuthEnforce, 100 },
				deps:   func(d *httpapi.Deps) { s.Store, d.Store = d.Store, s },
			})
			one, other := a.holder(model.RoleViewer), a.holder(model.RoleDeveloper)
			for i := range 5 {
				a.must(a.do(call{"PUT", fmt.Sprintf("%s/p%d", pkgs, i), fmt.Sprintf(`{"name":"p%d"}`, i), []string{other.header}}), 201)
			}
			s.do = func() { a.deleteAccess(take(one)) }
			if got, err := a.try(call{"GET", pkgs, "", []string{one.header}}); err == nil {
				t.Errorf("the list went on to its end: %s", got.body)
			}
			a.must(a.do(call{"GET", pkgs, "", []string{other.header}}), 200)
		})
	}
}

// A long response from the gateway, such as an event stream, is no longer forwarded once the caller
// loses the right to it.
func TestPassedStreamsEndWithTheirRight(t *testing.T) {
	t.Parallel()
	var a *api
	var one holder
	a = behind(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		_, _ = io.WriteString(w, "data: before\n\n")
		_ = http.NewResponseController(w).Flush()
		a.deleteAccess(storage.TokenRecord(one.stored.ID))
		_, _ = io.WriteString(w, "data: after\n\n")
	}, func(c *httpapi.Config) { c.Auth = config.AuthEnforce })
	one = a.holder(model.RoleDeveloper)
	if got, err := a.try(call{"GET", "/api/gateway/events", "", []string{one.header}}); err == nil || strings.Contains(string(got.body), "after") {
		t.Errorf("the stream went on: %q, %v", got.body, err)
	}
}

// whileStaged is a restore during which something happens.
type whileStaged struct {
	*snapshots
	do func()
}

func (w *whileStaged) Restore(ctx context.Context, file io.ReadSeeker, opts backup.RestoreOptions) (backup.Header, storage.Result, error) {
	opts.Staged = func(int64) { w.do() }
	return w.snapshots.Restore(ctx, file, opts)
}

// A restore is aborted if its caller stops being an admin before the commit.
func TestRestoreEndsWithTheRight(t *testing.T) {
	t.Parallel()
	w := &whileStaged{snapshots: &snapshots{}}
	a := start(t, options{config: func(c *httpapi.Config) { c.Auth = config.AuthEnforce }, deps: func(d *httpapi.Deps) { d.Snapshots = w }})
	w.a = a
	one, other := a.holder(model.RoleAdmin), a.holder(model.RoleAdmin)
	saved := a.must(a.do(call{"GET", snapshot, "", []string{one.header}}), 200)
	a.must(a.do(call{"PUT", pkgs + "/later", `{"name":"later"}`, []string{other.header}}), 201)
	w.do = func() { a.deleteAccess(storage.TokenRecord(one.stored.ID)) }
	a.must(a.do(call{"POST", snapshot + "?force=true", string(saved.body), []string{one.header}}), 401)
	a.must(a.do(call{"GET", pkgs + "/later", "", []string{other.header}}), 200)
}
