package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// Some facts about a backup arise after it was made: its site returns with a newer revision, or that revision is
// rejected. The state forgets them sooner than retention may, so the leader writes them beside the backup.

// mark adds those facts to the backups of one folder, the oldest first. It changes found even if it can't write.
func (a *Archive) mark(ctx context.Context, d Destination, s *Subject, found []Backup) (failed error) {
	note := func(b *Backup, suffix string) {
		const text = "The name of this file says what followed the backup.\n"
		b.marks = append(b.marks, b.ID+suffix)
		failed = cmp.Or(failed, a.put(ctx, d, b.folder, b.ID+suffix, int64(len(text)), strings.NewReader(text)))
	}
	for i := range found {
		b := &found[i]
		// A later backup shows that the site has served again, so the objects have changed since it left.
		if r := s.returnAfter(b); r != nil && i == len(found)-1 {
			b.Before, b.returnedTo = r.Revision, r.CreatedAt.Unix()
			note(b, fmt.Sprintf(returnedSuffix, b.Before, b.returnedTo))
		}
		if r := s.history.Find(b.Before); r != nil && b.rejected == "" && s.precedes(b, r.Revision) && slices.Contains(s.rejected, r.Revision) {
			b.rejected = cmp.Or(r.Group.Content, r.Template) // a member may have one template in all of its group's releases
			note(b, rejectedSuffix+b.rejected)
		}
	}
	return failed
}

// awaitsReturn reports whether a site has left after the backup, and is not known to have got a newer revision.
func (b *Backup) awaitsReturn() bool { return b.Left && b.Before == 0 }

// returnAfter returns the newer revision that a site serves after it has left with a backup, or nil.
func (s *Subject) returnAfter(b *Backup) *model.Revision {
	if !b.awaitsReturn() || b.life != lifeOf(&s.Deployment) {
		return nil
	}
	number := s.servedIn(b.Cluster)
	if r := s.history.Find(number); number > b.leftWith && r != nil && !s.mayHaveRun(b, r) {
		return r
	}
	return nil
}

// mayHaveRun reports whether a site may have had a group's revision before it left with a backup. The unit of a member
// that the revision left unchanged has an older number, so that proves nothing.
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

// marking is what a keeper remembers of its last listing, so that it lists again only if there is something to mark.
type marking struct {
	rejected []uint64
	// away has the last backup of each site that has left.
	away []Backup
}

func (m marking) lacksRejections(s *Subject) bool {
	return slices.ContainsFunc(s.rejected, func(number uint64) bool { return !slices.Contains(m.rejected, number) })
}

// returned returns the sites that were away, and now serve a newer revision.
func (m marking) returned(s *Subject) (clusters []string) {
	for i := range m.away {
		if s.returnAfter(&m.away[i]) != nil {
			clusters = append(clusters, m.away[i].Cluster)
		}
	}
	return clusters
}
