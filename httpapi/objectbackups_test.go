package httpapi

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/model"
)

// withBackups gives the server a directory for backups.
func withBackups(t *testing.T) func(*Deps) {
	dir := t.TempDir()
	return func(d *Deps) {
		d.ObjectBackups = &backup.Archive{
			Destinations: []backup.Destination{{Destination: destination.NewDirectory(dir), SettingName: "backup.directory"}}, Store: d.Store, Logger: d.Logger,
			TempDir: func() (string, error) { return dir, nil }, SpareBytes: func(string) (int64, error) { return 1 << 30, nil },
		}
	}
}

// Fault: A deployment with a backup moves to another project. Then its first project is deleted, and another team
// gets that project's name.
// Expected: The backup stays with the first project, and in the end only an admin reaches it.
func TestABackupStaysWithItsProject(t *testing.T) {
	t.Parallel()
	w := newObjectOwners(t, nil, withBackups(t))
	own, foreign := w.developer[ownWord], w.developer[foreignWord]
	w.send(w.viewer[ownWord], "POST", "backups", "", 403)
	w.send(foreign, "POST", "backups", "", 404)
	w.send(own, "POST", "backups", "", 200, `{"objects":4,"backup":`)
	var list []model.ObjectBackup
	if err := json.Unmarshal([]byte(w.send(w.viewer[ownWord], "GET", "backups", "", 200)), &list); err != nil || len(list) != 1 || list[0].Files != nil {
		t.Fatalf("a viewer got %+v, %v", list, err)
	}
	export := "backups/" + list[0].ID + "/export"
	// A developer in another project who may view this one.
	viewer, token := w.issue(model.RoleViewer, time.Hour)
	w.do(w.admin, "POST", "/api/v1/access/grants", `{"principal":"`+viewer.Principal()+`","role":"developer","project":"`+foreignWord+`"}`, 200)
	check := func(reader string, others ...string) {
		t.Helper()
		w.send(reader, "POST", export, "", 200, exportHead+fourObjects+`{"count":4}`)
		for _, who := range append(others, foreign, "Bearer "+token) {
			w.send(who, "POST", export, "", 404)
			w.send(who, "POST", "backups/latest/export", "", 404)
		}
	}
	check(own)
	w.send(w.viewer[ownWord], "POST", export, "", 403)
	w.send(foreign, "GET", "backups", "", 404)

	w.do(w.admin, "POST", "/api/v1/projects/"+foreignWord+"/packages", `{"packages":["`+ownWord+`-p"]}`, 200)
	check(own)
	w.send(foreign, "GET", "backups", "", 200, "[]")
	w.send(w.admin, "POST", "backups/latest/export", "", 200, fourObjects) // only a caller who may see both projects

	w.do(w.admin, "DELETE", "/api/v1/projects/"+ownWord, "", 200)
	w.do(w.admin, "POST", "/api/v1/projects", `{"name":"`+ownWord+`"}`, 200)
	check(w.admin, w.member(ownWord, model.RoleDeveloper))
	w.send(w.admin, "GET", "backups", "", 200, `"files":[`)
	name := `","name":"` + ownWord + "-d/" + list[0].ID + `","status":200,"objects":4`
	hasAll(t, w.audited(), "backUpObjects"+name, "exportObjectBackup"+name, "listObjectBackups")
}

// behindAgents makes every cluster a site.
type behindAgents struct{ web.ClusterReader }

func (behindAgents) Spec(name string) (model.Cluster, bool) {
	return model.Cluster{Name: name, BaseURL: model.SiteURL(name)}, true
}

func TestAScheduledBackupGivesUpItsSiteToAUser(t *testing.T) {
	t.Parallel()
	var hold atomic.Bool
	held := make(chan struct{})
	w := newObjectOwners(t, func(ctx context.Context, _ *objectOwners) error {
		if hold.Swap(false) {
			close(held)
			<-ctx.Done()
		}
		return ctx.Err()
	}, func(d *Deps) { d.Clusters = behindAgents{New(DefaultConfig(), Deps{Store: d.Store}).node.Clusters} })
	backUp := func() error {
		_, err := w.node.Grids.ExportScheduled(t.Context(), &model.Deployment{}, []model.UnitStatus{{Cluster: "east", Phase: model.UnitRunning}}, "east", objects.Output{Writer: io.Discard})
		return err
	}
	hold.Store(true)
	first := make(chan error)
	go func() { first <- backUp() }()
	<-held
	if err := backUp(); model.CodeOf(err) != model.CodeThrottled {
		t.Errorf("a second backup at the site: got %v, want throttled", err)
	}
	w.send(w.developer[ownWord], "POST", "export", "", 200, `{"count":4}`)
	if err := <-first; model.CodeOf(err) != model.CodeThrottled {
		t.Errorf("the backup that gave up: got %v, want throttled", err)
	}
}

// Fault: A project is deleted and made anew, first by hand and then as an import does, and gets its deployment back.
// Expected: By hand, latest warns of the earlier backup. With its created_at, the project reaches that backup.
func TestAnImportedProjectFindsItsBackups(t *testing.T) {
	t.Parallel()
	w := newObjectOwners(t, nil, withBackups(t))
	w.send(w.developer[ownWord], "POST", "backups", "", 200)
	const path = "/api/v1/projects/" + ownWord
	exported := w.do(w.admin, "PUT", path, "{}", 200)
	anew := func(body string) (developer string) {
		w.do(w.admin, "POST", "/api/v1/projects/"+foreignWord+"/packages", `{"packages":["`+ownWord+`-p"]}`, 200)
		w.do(w.admin, "DELETE", path, "", 200)
		w.do(w.admin, "PUT", path, body, 200)
		w.do(w.admin, "POST", path+"/packages", `{"packages":["`+ownWord+`-p"]}`, 200)
		return w.member(ownWord, model.RoleDeveloper)
	}
	developer := anew("{}")
	w.send(developer, "GET", "backups", "", 200, "[]")
	w.send(developer, "POST", "backups", "", 200)
	hasAll(t, w.start(developer, "POST", "backups/latest/export", http.NoBody).Header.Get("Warning"), "latest passes over 1 backup")
	w.send(anew(exported), "POST", "backups/latest/export", "", 200, `{"count":4}`)
}
