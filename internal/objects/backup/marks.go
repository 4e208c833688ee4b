package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// Some facts about a backup become known only after it was created. A backup may be made just before a unit leaves a
// site, and the site later returns with a newer revision. Or it is made just before a revision is rolled out, and that
// revision is later rejected. The replicated state may forget these facts while the backup is still kept, so the leader
// writes them as marker files next to the backup.

// mark writes the marker files that record a site's return or a revision's rejection, for the backups of one folder.
// found is sorted oldest first. mark updates the elements of found even if it can't write the files.
func (a *Archive) mark(ctx context.Context, d Destination, s *Subject, found []Backup) (failed error) {
	note := func(b *Backup, suffix string) {
		const text = "The name of this file says what followed the backup.\n"
		b.marks = append(b.marks, b.ID+suffix)
		failed = cmp.Or(failed, a.put(ctx, d, b.folder, b.ID+suffix, int64(len(text)), strings.NewReader(text)))
	}
	for i := range found {
		b := &found[i]
		// Only the newest backup gets this marker. A later backup shows that the site has served again, so the objects
		// have changed since the unit left.
		if r := s.returnAfter(b); r != nil && i == len(found)-1 {
			b.Before, b.returnedTo = r.Revision, r.CreatedAt.Unix()
			note(b, fmt.Sprintf(returnedSuffix, b.Before, b.returnedTo))
		}
		if b.Before != 0 && b.rejected == "" && s.precedes(b, b.Before) {
			b.rejected = s.rejectedContent(b.Before)
			if b.rejected != "" {
				note(b, rejectedSuffix+b.rejected)
			}
		}
	}
	return failed
}

// rejectedContent identifies the content of a revision if that is rejected, and otherwise returns "". A rollback can
// reject a revision that the state has already dropped. Its content is then unknown, so its number stands for it.
func (s *Subject) rejectedContent(number uint64) string {
	switch r := s.history.Find(number); {
	case r == nil && s.history.Rejects(number):
		return fmt.Sprint("revision-", number)
	case slices.Contains(s.rejected, number):
		return cmp.Or(r.Group.Content, r.Template) // a member may have one template in all of its group's releases
	}
	return ""
}

// awaitsReturn reports whether b was created as its unit left the site, and the site is not known to have got a newer
// revision since.
func (b *Backup) awaitsReturn() bool { return b.Left && b.Before == 0 }

// returnAfter returns the newer revision that a site serves now, if b was created when the unit left that site.
// Otherwise it returns nil.
func (s *Subject) returnAfter(b *Backup) *model.Revision {
	if !b.awaitsReturn() || b.incarnation != incarnationOf(&s.Deployment) {
		return nil
	}
	number := s.servedIn(b.Cluster)
	if r := s.history.Find(number); number > b.leftWith && r != nil && !s.mayHaveRun(b, r) {
		return r
	}
	return nil
}

// mayHaveRun reports whether the site may already have run revision r when its unit left and backup b was created. This
// can happen only in a group (deployments that share a rollout). Revision numbers can't rule it out there, because a
// member that the group's rollout left unchanged keeps running under its older revision number.
func (s *Subject) mayHaveRun(b *Backup, r *model.Revision) bool {
	left := s.history.Find(b.leftWith)
	return r.Group.Name != "" && !b.Predates(r) && (left == nil || left.ContentText() == r.ContentText())
}

// servedIn returns the newest revision whose unit has served in a cluster, or 0.
func (s *Subject) servedIn(cluster string) (revision uint64) {
	for i := range s.Units {
		if u := &s.Units[i]; u.Cluster == cluster && (u.Phase == model.UnitRunning || u.Served) {
			revision = max(revision, u.Revision)
		}
	}
	return revision
}

// marking is what a keeper (the goroutine that schedules one deployment's backups) remembers from its last listing of
// backups, so that it lists them again only if a new marker file must be written.
type marking struct {
	rejected []uint64
	// away holds the last backup of each site that the deployment has left.
	away []Backup
}

func (m marking) lacksRejections(s *Subject) bool {
	return slices.ContainsFunc(s.rejected, func(number uint64) bool { return !slices.Contains(m.rejected, number) })
}

// returned returns the sites that the deployment had left, and that now serve a newer revision.
func (m marking) returned(s *Subject) (clusters []string) {
	for i := range m.away {
		if s.returnAfter(&m.away[i]) != nil {
			clusters = append(clusters, m.away[i].Cluster)
		}
	}
	return clusters
}
