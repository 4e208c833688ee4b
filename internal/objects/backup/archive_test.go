package backup

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

func TestToPin(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name string
		// kept are counts, the oldest first; a negative one is pinned. want are indexes.
		kept []int
		next int
		want string
	}{
		{"the first", nil, 0, ""},
		{"always empty", []int{0, 0}, 0, ""},
		{"exactly half", []int{100}, 50, ""},
		{"under half", []int{100, 100}, 49, "1"},
		{"the largest and the last good one", []int{100, 98, 97}, 0, "02"},
		{"a slow fall", []int{100, 70}, 45, "0"},
		{"once for each fall", []int{99, -100, 0}, 0, ""},
		{"a person has removed the pin", []int{99, 100, 0}, 0, ""},
		{"a second fall after a restore", []int{-100, 90, 80}, 0, "2"},
		{"a second fall from a low count", []int{-100, 10}, 0, "1"},
	} {
		kept, got := make([]Backup, len(c.kept)), ""
		for i, n := range c.kept {
			kept[i].ID, kept[i].Objects, kept[i].Pinned = strconv.Itoa(i), max(n, -n), n < 0
		}
		for _, b := range toPin(kept, sized(c.next, 0)) {
			got += b.ID
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestADamagedCopyIsPassedOver(t *testing.T) {
	inWorld(t, 1, 2, func(w *world) {
		_, err := w.request("s0")
		w.must(err)
		b := w.list("s0")[0]
		w.must(os.Truncate(b.Files[0], b.Size-1))
		export, err := w.VerifyAndOpen(w.Context(), b)
		w.must(err)
		var got strings.Builder
		if w.must(export(w.Context(), &got)); got.String() != strings.Repeat("s0\n", 100) {
			w.Errorf("got %q", got.String())
		}
		w.must(os.WriteFile(b.Files[1], make([]byte, b.Size), 0o600))
		if _, err := w.VerifyAndOpen(w.Context(), b); model.CodeOf(err) != model.CodeConflict {
			w.Errorf("with both copies damaged: got %v", err)
		}
	})
}

func TestBackupsStopAtTheDiskAlarm(t *testing.T) {
	inWorld(t, 1, 1, func(w *world) {
		spool, _ := w.Archive.TempDir()
		for _, filling := range []string{spool, w.Destinations[0].Directory} {
			spare := int64(34 << 20)
			w.SpareBytes = func(dir string) (int64, error) {
				if dir == filling {
					spare -= 1 << 20
				}
				return spare, nil
			}
			_, _, err := w.BackUpOnRequest(w.Context(), w.subject(), "s0", func(_ context.Context, to objects.Output) (int, error) {
				_, err := io.CopyN(to, rand.Reader, 3<<20)
				return 1, err
			})
			if !errors.Is(err, errNoSpace) || len(w.files("*/*")) > 0 {
				w.Errorf("got %v and the files %v", err, w.files("*/*"))
			}
		}
	})
}

// The names are those of the first release with backups of objects. Never change them.
func TestTheLayoutOfFiles(t *testing.T) {
	inWorld(t, 0, 1, func(w *world) {
		const id, owner = "20261229T020304Z-0a1b2c3d", "shop@20260101T000000.000001Z"
		d := w.Destinations[0]
		for _, name := range []string{id + ".jsonl.gz", id + ".requested-12-abc.sha256", id + ".pinned", "README"} {
			w.must(w.put(w.Context(), d, "till/"+owner+"/@all", name, 3, strings.NewReader("abc")))
		}
		got := w.list("")
		want := model.ObjectBackup{
			ID: id, CreatedAt: time.Date(2026, 12, 29, 2, 3, 4, 0, time.UTC), Project: "shop", Objects: 12, Size: 3, Requested: true, Pinned: true,
			Files: []string{d.Directory + "/objects/till/" + owner + "/@all/" + id + ".jsonl.gz"},
		}
		if len(got) != 1 || got[0].Owner != owner || !reflect.DeepEqual(got[0].ObjectBackup, want) {
			w.Errorf("got %+v, want %+v", got, want)
		}
		for _, key := range []string{"", ".", "..", "/", "x/../till", "til"} {
			if got, _ := w.List(w.Context(), key, ""); len(got) > 0 {
				w.Errorf("the key %q has %v", key, got)
			}
		}
	})
}

func TestWhichClustersNeedABackup(t *testing.T) {
	t.Parallel()
	type units = []model.UnitStatus
	copies, volume := units{{Cluster: "a", Copies: true, UnitCall: model.UnitCall{Served: true}}, {Cluster: "b", Copies: true, UnitCall: model.UnitCall{Served: true}}}, &model.UnitVolume{}
	for name, c := range map[string]struct {
		units      units
		replicated model.ConditionStatus
		want       []string
	}{
		"copies":                   {copies, model.ConditionUnknown, []string{""}},
		"routers without a link":   {copies, model.ConditionFalse, []string{"a", "b"}},
		"a new deployment":         {units{{Cluster: "a", Revision: 1, UnitStorage: model.UnitStorage{Volume: volume}}}, "", nil},
		"a new site":               {units{{Cluster: "a", Revision: 2, UnitStorage: model.UnitStorage{Volume: volume}, UnitRollout: model.UnitRollout{Untried: true}}}, "", nil},
		"the handover of a volume": {units{{Cluster: "a", Revision: 2, UnitStorage: model.UnitStorage{Volume: volume}}}, "", []string{"a"}},
	} {
		s := Subject{Units: c.units}
		s.Conditions = []model.Condition{{Type: model.ConditionReplicated, Status: c.replicated}}
		if got := s.Clusters(); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestLatestRefusesAFallFromMemoryToAVolume(t *testing.T) {
	inWorld(t, 1, 1, func(w *world) {
		w.objects[""] = 201
		for _, site := range []string{"", "s0"} {
			_, err := w.request(site)
			w.must(err)
		}
		all, _ := w.List(w.Context(), "till", "")
		if _, err := Latest(all); model.CodeOf(err) != model.CodeConflict {
			w.Errorf("got %v, want a refusal", err)
		}
	})
}

// Fault: after a user had dismissed a loss, "latest" stayed refused at that site, because the lost backup stays pinned.
func TestLatestAcceptsADismissedLoss(t *testing.T) {
	t.Parallel()
	lost := Backup{ObjectBackup: model.ObjectBackup{ID: "old", Objects: 100, Pinned: true}, marks: []string{"old" + lostSuffix}}
	if _, err := Latest([]Backup{sized(1, 0), lost}); model.CodeOf(err) != model.CodeConflict {
		t.Errorf("with an open loss: got %v, want a refusal", err)
	}
	lost.marks = append(lost.marks, "old"+closedSuffix)
	if got, err := Latest([]Backup{sized(1, 0), lost}); err != nil || got.Objects != 1 {
		t.Errorf("after the dismissal: got %+v, %v", got, err)
	}
}

func sized(objects, published int) Backup {
	return Backup{ObjectBackup: model.ObjectBackup{Objects: objects, Published: published}}
}

func TestPublishedObjectsDoNotCount(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		old, next Backup
		// refuses means that latest is refused if the old one is pinned.
		pins, refuses bool
	}{
		"the sales are gone":                 {sized(1050, 1000), sized(1002, 1000), true, true},
		"they are restored":                  {sized(1050, 1000), sized(1050, 1000), false, false},
		"imported prices become published":   {sized(1050, 0), sized(1050, 1000), false, false},
		"more prices replace the sales":      {sized(1050, 1000), sized(1100, 1100), false, true},
		"the prices have yet to arrive":      {sized(50, 0), sized(50, 1000), false, true},
		"prices take the place of the sales": {sized(50, 1000), sized(1000, 1000), false, true},
		"the publication is removed":         {sized(1050, 1000), sized(1050, 0), false, false},
	} {
		pins := len(toPin([]Backup{c.old}, c.next)) > 0
		c.old.Pinned = true
		if _, err := Latest([]Backup{c.next, c.old}); pins != c.pins || (err != nil) != c.refuses {
			t.Errorf("%s: got a pin: %t, and %v", name, pins, err)
		}
	}
}
