package httpapi

import (
	"context"
	"encoding/json"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

func (*objectGrids) ClaimsForRestore(_ context.Context, u model.UnitStatus) (model.RestoreClaims, error) {
	return model.RestoreClaims{Claim: model.OtherClaim(u.Volume.Claim), Replaces: u.Volume.Claim}, nil
}

// withVolume puts the deployment's unit on a volume, and returns the query that restores a new backup of it.
func (w *objectOwners) withVolume() (restore string) {
	w.Helper()
	unit := model.UnitStatus{
		ID: ownWord + "-u", DeploymentKey: ownWord + "-d", Cluster: "east", Phase: model.UnitRunning, Revision: 1,
		UnitCall:    model.UnitCall{CRMID: "u", Served: true},
		UnitStorage: model.UnitStorage{Volume: &model.UnitVolume{Claim: "c"}},
	}
	if _, err := w.store.Apply(w.Context(), storage.Request{Command: storage.RecordUnitStatus{Deployment: unit.DeploymentKey, Generation: 1, Put: []model.UnitStatus{unit}}}); err != nil {
		w.Fatal(err)
	}
	w.send(w.developer[ownWord], "POST", "backups", "", 200)
	var list []model.ObjectBackup
	if err := json.Unmarshal([]byte(w.send(w.admin, "GET", "backups", "", 200)), &list); err != nil {
		w.Fatal(err)
	}
	return "restores?backup=" + list[0].ID
}

// Fault: A deployment with a backup moves to another project. Then its first project is deleted, and another team
// gets that project's name, and the deployment.
// Expected: No developer restores the backup, by its id or as the latest. Only an admin can.
func TestARestoreNeedsTheRightToItsBackup(t *testing.T) {
	t.Parallel()
	w := newObjectOwners(t, nil, withBackups(t))
	restore, foreign := w.withVolume(), w.developer[foreignWord]
	move := func(project string) {
		w.do(w.admin, "POST", "/api/v1/projects/"+project+"/packages", `{"packages":["`+ownWord+`-p"]}`, 200)
	}
	refused := func(who string) {
		t.Helper()
		for _, query := range []string{restore, restore + "&dry_run=true", "restores?backup=latest", "restores?backup=before-1"} {
			w.send(who, "POST", query, "", 404)
		}
		w.send(w.admin, "GET", "restores", "", 200, "[]")
	}
	w.send(w.developer[ownWord], "POST", restore+"&dry_run=true", "", 200, `"replaces":"c"`)
	w.send(w.viewer[ownWord], "POST", restore, "", 403)
	refused(foreign)
	move(foreignWord)
	refused(foreign)
	refused(w.developer[ownWord])
	w.do(w.admin, "DELETE", "/api/v1/projects/"+ownWord, "", 200)
	w.do(w.admin, "POST", "/api/v1/projects", `{"name":"`+ownWord+`"}`, 200)
	move(ownWord)
	refused(w.member(ownWord, model.RoleDeveloper))
	w.send(w.admin, "POST", restore, "", 200, `"step":"Filling"`)
}

func TestRestoresAreListedCanceledAndAudited(t *testing.T) {
	t.Parallel()
	w := newObjectOwners(t, nil, withBackups(t))
	other, restore, own := w.withVolume(), w.withVolume(), w.developer[ownWord]
	w.send(own, "POST", "restores?backup=", "", 400)
	first := w.send(own, "POST", restore, "", 200, `"step":"Filling"`)
	w.send(own, "POST", restore, "", 200, first)
	w.send(own, "POST", other, "", 409, "has not ended")
	if listed := w.send(w.viewer[ownWord], "GET", "restores", "", 200, `"step":"Filling"`); strings.Contains(listed, `"files"`) || strings.Contains(listed, `"folder"`) {
		t.Errorf("a viewer sees where the backup is: %s", listed)
	}
	w.send(w.developer[foreignWord], "GET", "restores", "", 404)
	w.send(w.developer[foreignWord], "POST", "restores/cancel", "", 404)
	w.send(w.viewer[ownWord], "POST", "restores/cancel", "", 403)
	w.send(own, "POST", "restores/cancel", "", 200, `"step":"Canceling"`)
	hasAll(t, w.audited(), `restoreObjects","name":"`+ownWord+"-d/east/"+strings.TrimPrefix(restore, "restores?backup="), `cancelObjectRestore","name":"`+ownWord+`-d/east"`)
}

// endRestore ends the restore in east, as the leader does.
func (w *objectOwners) endRestore(step model.RestoreStep) {
	w.Helper()
	var command storage.PutObjectRestore
	_, err := w.store.View(w.Context(), storage.ReadOptions{}, func(r storage.Reader) error {
		record, err := storage.ReadObjectRestore(r, ownWord+"-d", "east")
		record.Step = step
		if step == model.RestoreDone {
			record.SwitchedAt = time.Now().Add(time.Millisecond) // ids tell no shorter time
		}
		if err == nil {
			command, err = record.Replace(record)
		}
		return err
	})
	if err == nil {
		_, err = w.store.Apply(w.Context(), storage.Request{Command: command})
	}
	if err != nil {
		w.Fatal(err)
	}
}

// Fault: The newest backup has spoilt objects, and a user restores an older one. A further restore is canceled.
// Expected: The restored backup is the latest, until there is a new one.
func TestLatestAfterARestore(t *testing.T) {
	t.Parallel()
	w := newObjectOwners(t, nil, withBackups(t))
	const latest = "restores?backup=latest&dry_run=true"
	good, spoilt := w.withVolume(), w.withVolume()
	id := strings.TrimPrefix(good, "restores?backup=")
	w.send(w.admin, "POST", good, "", 200)
	w.endRestore(model.RestoreDone)
	w.send(w.admin, "POST", latest, "", 200, `"id":"`+id)
	w.send(w.admin, "POST", spoilt, "", 200)
	w.endRestore(model.RestoreCanceled)
	w.send(w.admin, "POST", latest+"&cluster=east", "", 200, `"id":"`+id, `"previous":{"backup":"`+id)
	for tries := 0; strings.Contains(w.send(w.admin, "POST", latest, "", 200), `"id":"`+id); tries++ {
		w.withVolume()
		if tries == 20 {
			t.Fatal("no new backup becomes the latest")
		}
	}
}

// Fault: A restored state has forgotten revision 3, and then gives that number to another release.
// Expected: before-3 finds the old backup only until then.
func TestABackupBeforeAForgottenRevision(t *testing.T) {
	t.Parallel()
	w := newObjectOwners(t, nil, withBackups(t))
	w.withVolume()
	var list []model.ObjectBackup
	if err := json.Unmarshal([]byte(w.send(w.admin, "GET", "backups", "", 200)), &list); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(strings.TrimSuffix(list[0].Files[0], "jsonl.gz")+"before-3", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	w.send(w.admin, "POST", "backups/before-3/export", "", 200)
	for later, status := range map[time.Duration]int{time.Millisecond: 200, time.Second: 404} {
		revision := &model.Revision{Revision: 3, DeploymentKey: ownWord + "-d", CreatedAt: list[0].CreatedAt.Add(later)}
		if _, err := w.store.Apply(t.Context(), storage.Request{Command: storage.RecordUnitStatus{Deployment: ownWord + "-d", Generation: 1, Revision: revision}}); err != nil {
			t.Fatal(err)
		}
		w.send(w.admin, "POST", "backups/before-3/export", "", status)
	}
}
