package httpapi

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

// withLoss marks a new backup as a loss with one conflict, as the leader does, and returns its id.
func (w *objectOwners) withLoss() string {
	w.Helper()
	w.withVolume()
	var list []model.ObjectBackup
	if err := json.Unmarshal([]byte(w.send(w.admin, "GET", "backups", "", 200)), &list); err != nil {
		w.Fatal(err)
	}
	conflicts := `{"count": 1, "examples": [{"id": "o", "key": "pin", "lost": "4711"}]}`
	for mark, content := range map[string]string{"pinned": "", "lost": "", "gap-1-2": "", "conflicts": conflicts} {
		if err := os.WriteFile(strings.TrimSuffix(list[0].Files[0], "jsonl.gz")+mark, []byte(content), 0o600); err != nil {
			w.Fatal(err)
		}
	}
	return list[0].ID
}

// Expected: A viewer sees the number of conflicts, and no value. Only a developer of the project dismisses the loss.
func TestALossIsAsSecretAsItsObjects(t *testing.T) {
	t.Parallel()
	w := newObjectOwners(t, nil, withBackups(t))
	id, own, viewer := w.withLoss(), w.developer[ownWord], w.viewer[ownWord]
	w.send(own, "GET", "backups", "", 200, `"lost":"4711"`)
	mend := w.send(own, "POST", "restores?backup=lost", "", 200, `"step":"Mending"`, id)
	for _, answer := range []string{mend, w.send(viewer, "GET", "backups", "", 200, `"conflicts":1`), w.send(viewer, "GET", "restores", "", 200, id)} {
		if strings.Contains(answer, `"4711"`) {
			t.Errorf("a value is in %s", answer)
		}
	}
	dismiss := "backups/" + id + "/dismiss"
	w.send(viewer, "POST", dismiss, "", 403)
	w.send(w.developer[foreignWord], "POST", dismiss, "", 404)
	w.send(own, "POST", dismiss, "", 409, "are being recovered")
	w.send(own, "POST", "restores/cancel", "", 200)
	w.send(own, "POST", dismiss, "", 200, `"closed":true`)
	w.send(viewer, "GET", "backups", "", 200, `"closed":true`)
	hasAll(t, w.audited(), `dismissLoss","name":"`+ownWord+"-d/"+id)
}
