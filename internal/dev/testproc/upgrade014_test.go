package testproc

import (
	"net/http"
	"slices"
	"strings"
	"testing"
)

// TestSitesOf014 opens what release 0.14 stored: an open loss at shop-2, an outage of shop-1 in the files of changes,
// a site that the class has left, and three versions of a publication. No unit changes, not even those of the class
// in memory, which a new deployment would keep on a volume.
func TestSitesOf014(t *testing.T) {
	t.Parallel()
	r := openSites(t, "f31d35e4-running/sites", "shop-1", "shop-2", "shop-3")
	r.wantChanged(t, "after the start")
	r.sims[0].wantObject(t, "cart", "o1", "o1 of shop-1")

	at := strings.TrimSpace(r.read(t, "files", "late.time"))
	export := r.run(t, "objects", "export", "till", "--cluster", "shop-1", "--from-backup", at)
	if got, want := receiptText.FindAllString(export, -1), []string{"r-1 of shop-1", "r-2 of shop-1", "r-3 of shop-1"}; !slices.Equal(got, want) {
		t.Errorf("shop-1 after its outage: got %q, want %q", got, want)
	}
	at = strings.TrimSpace(r.read(t, "files", "outage.time"))
	r.wantOutput(t, "objects restore till --cluster shop-1 --yes --from-backup "+at, "shop-1 was not read from")

	r.wantOutput(t, "get deployment till -o json", "ObjectsLost")
	r.run(t, "objects", "restore", "till", "--cluster", "shop-2", "--from-backup", "lost", "--yes")
	for _, id := range []string{"r-1", "r-2", "r-3"} {
		r.sims[1].wantObject(t, "till", id, id+" of shop-2")
	}

	r.run(t, "objects", "publish", "desk", "prices", "--undo", "--to-version", "1", "--yes", "--wait")
	r.wantOutput(t, "objects get desk coffee --cluster shop-2", `"price":349`)

	noError(t, r.sims[0].control(http.MethodPut, "/sim/objects/till.C/r-4", "r-4 of shop-1", nil))
	r.wantOutput(t, "objects export till --cluster shop-1 --from-backup latest", "r-4 of shop-1")
}
