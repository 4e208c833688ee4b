package chain

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/httpapi/client"
	"github.com/oprc/oprc-pm/model"
)

// This file has the judge's rules about what is stored: objects, their backups, and revisions.

// salesObject holds the time of a site's last sale. So one value tells which writes a backup has.
const salesObject = "sales"

var salePattern = regexp.MustCompile(`sold at (\d+)`)

func saleAt(at time.Time) string { return `"sold at ` + strconv.FormatInt(at.Unix(), 10) + `"` }

// cleanBackup is a site's first backup before a version.
type cleanBackup struct {
	id     string
	before *version
}

func (j *judge) sell(t *till) {
	if got, err := t.Gateway().Get(j.class, salesObject); !t.soldAt.IsZero() && string(got) != saleAt(t.soldAt) {
		j.failf("R5: %s has lost a write: got %s (%v), want %s", t.name, got, err, saleAt(t.soldAt))
	}
	if now := time.Now(); t.Gateway().Put(j.class, salesObject, []byte(saleAt(now))) == nil {
		t.soldAt = now
	}
}

func (j *judge) backups(opts ...client.Option) []model.ObjectBackup {
	all, err := j.api.Objects.Backups(j.Context(), j.key, opts...)
	j.must(err)
	return all
}

// judgeBackup reads a site's newest backup before a change, when a newer version first answers there.
func (j *judge) judgeBackup(t *till, to *version) {
	all := j.backups(client.InCluster(t.name))
	at := slices.IndexFunc(all, func(b model.ObjectBackup) bool { return b.Requested })
	if at < 0 {
		j.failf("R12: %s got %v without a backup", t.name, to)
	}
	id := all[at].ID
	var export strings.Builder
	j.done(j.api.Objects.ExportBackup(j.Context(), j.key, id, &export, client.InCluster(t.name)))
	sale := salePattern.FindStringSubmatch(export.String())
	if sale == nil {
		j.failf("R12: %s got %v, and its backup %s has no sales: %s", t.name, to, id, &export)
	}
	seconds, err := strconv.ParseInt(sale[1], 10, 64)
	j.must(err)
	if lacks := t.soldAt.Sub(time.Unix(seconds, 0)); lacks > turnTime {
		j.failf("R12: %s got %v, and its backup %s lacks the sales of %v", t.name, to, id, lacks.Round(tick))
	}
	j.backupsRead++
	if !slices.ContainsFunc(t.clean, func(b cleanBackup) bool { return b.before == to }) {
		t.clean = append(t.clean, cleanBackup{id, to})
	}
}

// judgeRetention checks that all is kept that the way back needs, and little else.
func (j *judge) judgeRetention() {
	revisions, backups := j.revisions(), j.backups()
	for _, s := range j.sites {
		t := j.tills[s]
		if t.isEmpty {
			continue
		}
		if !slices.ContainsFunc(revisions, func(r model.Revision) bool { return j.versionIn(r) == t.runs }) {
			j.failf("retention: %s runs %v, whose revision is gone", t.name, t.runs)
		}
		j.judgeShelf(t, slices.DeleteFunc(slices.Clone(backups), func(b model.ObjectBackup) bool { return b.Cluster != t.name }))
	}
	// Sites with the same version may each have it from another revision.
	const newest, good, target = 10, 5, 1
	if most := newest + good + target + len(j.sites); len(revisions) > most {
		j.failf("retention: got %d revisions, want at most %d", len(revisions), most)
	}
	j.mostRevisions, j.mostBackups = max(j.mostRevisions, len(revisions)), max(j.mostBackups, len(backups))
}

// judgeShelf judges the backups of one site.
func (j *judge) judgeShelf(t *till, backups []model.ObjectBackup) {
	const kinds, lastRejected, beforeDrain = 2, 3, 1
	if most := kinds*keep + lastRejected + beforeDrain; len(backups) > most {
		j.failf("retention: got %d backups of %s, want at most %d", len(backups), t.name, most)
	}
	// A version that became good later has had its place among the last three.
	needed := slices.DeleteFunc(slices.Clone(t.clean), func(b cleanBackup) bool { return !b.before.wasRejected })
	for _, clean := range needed[max(0, len(needed)-lastRejected):] {
		if !clean.before.isGood() && !slices.ContainsFunc(backups, func(b model.ObjectBackup) bool { return b.ID == clean.id }) {
			j.failf("retention: %s has lost %s, its first backup before the rejected %v", t.name, clean.id, clean.before)
		}
	}
}
