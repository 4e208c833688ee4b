package httpapi

import (
	"bufio"
	"net/http"
	"strings"
	"testing"
	"time"
)

// TestMovePackages: watchers of the old project see a package disappear, and watchers of the new
// one see it appear, with all related objects. It runs over both kinds of store, because they learn
// of a move differently.
func TestMovePackages(t *testing.T) {
	overStores(t, func(t *testing.T, w *tenants) {
		const path = "/api/v1/projects/" + foreignWord + "/packages"
		address := w.listen()
		own, foreign := w.follow(address, w.viewer[ownWord]), w.follow(address, w.viewer[foreignWord])
		body := `{"packages":["` + ownWord + `-p"]}`
		w.do(w.developer[ownWord], "POST", path, body, 403)
		if got := w.do(w.admin, "POST", path+"?dry_run=true", body, 200); !strings.Contains(got, `"would":"update"`) || !strings.Contains(got, ownWord+"-d") {
			t.Errorf("dry run: %s", got)
		}
		w.do(w.viewer[ownWord], "GET", "/api/v1/packages/"+ownWord+"-p", "", 200)
		if got := w.do(w.admin, "POST", path, body, 200); !strings.Contains(got, `"status":"updated"`) {
			t.Errorf("move: %s", got)
		}
		w.do(w.admin, "PUT", "/api/v1/clusters/end", `{"name":"end","base_url":"http://127.0.0.1:1"}`, 201)
		const kinds = "package deployment unit revision event runtime_state"
		for _, side := range []struct {
			name, change string
			seen         map[string]string
		}{{"the old project", "delete", own()}, {"the new project", "put", foreign()}} {
			for kind := range strings.FieldsSeq(kinds) {
				if side.seen[kind] != side.change {
					t.Errorf("who sees %s is told %q of the %s, want %s", side.name, side.seen[kind], kind, side.change)
				}
			}
		}
		for _, path := range []string{"/api/v1/packages/almond-p", "/api/v1/deployments/almond-d", "/api/v1/runtime-states/almond-s"} {
			w.do(w.developer[ownWord], "GET", path, "", 404)
			w.do(w.developer[foreignWord], "GET", path, "", 200)
		}
		for _, path := range []string{"units", "revisions", "events"} {
			if got := w.do(w.viewer[foreignWord], "GET", "/api/v1/deployments/almond-d/"+path, "", 200); !strings.Contains(got, ownWord) {
				t.Errorf("%s did not come along: %s", path, got)
			}
		}
		for _, tt := range []struct {
			path, body string
			want       int
		}{
			{path, `{}`, 400}, {path, `{"packages":["gone"]}`, 404}, {path, `{"package":"canary-p"}`, 400},
			{path + "?dryrun=1", body, 400}, {"/api/v1/projects/none/packages", body, 400}, {"/api/v1/projects/none/packages?dry_run=true", body, 400},
		} {
			w.do(w.admin, "POST", tt.path, tt.body, tt.want)
		}
	})
}

// follow starts a watch as a user. It returns a function that waits for a cluster named end to
// appear, and then returns the last change of each kind to the objects with the user's own word.
func (w *tenants) follow(address, who string) (until func() map[string]string) {
	w.Helper()
	request, err := http.NewRequestWithContext(w.Context(), "GET", address+"/api/v1/watch", nil)
	if err != nil {
		w.Fatal(err)
	}
	request.Header.Set("Authorization", who)
	client := &http.Client{Transport: &http.Transport{}, Timeout: time.Minute}
	response, err := client.Do(request)
	if err != nil {
		w.Fatal(err)
	}
	w.Cleanup(func() {
		_ = response.Body.Close()
		client.CloseIdleConnections()
	})
	return func() map[string]string {
		w.Helper()
		seen := map[string]string{}
		lines := bufio.NewScanner(response.Body)
		for lines.Scan() && !strings.Contains(lines.Text(), `"key":"end"`) {
			_, change, told := strings.Cut(lines.Text(), `"type":"`)
			change, rest, _ := strings.Cut(change, `","kind":"`)
			kind, _, _ := strings.Cut(rest, `"`)
			if told {
				seen[kind] = change
			}
		}
		if lines.Err() != nil {
			w.Error(lines.Err())
		}
		return seen
	}
}
