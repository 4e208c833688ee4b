package choice

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// futureLeeway is how far the user's clock may be ahead of the node's.
const futureLeeway = time.Minute

// Request is what a user asks for.
type Request struct {
	// Name is a backup's id, a name such as "latest" or "before-7" (the one before revision 7), or a time. An id may
	// select a backup of any cluster, so that one site can take over the objects of another.
	Name string
	// ToRestore is true if the backup is chosen for a restore, and not for an export.
	ToRestore bool
	// Allowed lists the checks that the user has overridden for an export.
	Allowed model.Allowed
	Now     time.Time
}

// Choice is the answer to a Request.
type Choice struct {
	// Backup is the chosen backup. If Merge is set, the user means that backup together with its later changes.
	Backup backup.Backup
	Merge  *backup.MergeRequest
	// Warnings name what the user might have expected instead. They are also set beside an error.
	Warnings []string

	listing *Listing
	request Request
	// among has the backups that Backup was chosen from.
	among []backup.Backup
}

func (c *Choice) warn(format string, args ...any) {
	c.Warnings = append(c.Warnings, fmt.Sprintf(format, args...))
}

// Choose returns the backup that a request selects. view must not be restricted to a project, and ReadNameContext must
// have been called.
func (l *Listing) Choose(view storage.Reader, request Request) (*Choice, error) {
	c := &Choice{listing: l, request: request}
	var err error
	c.Backup, err = c.choose(view, request.Name)
	return c, err
}

func (c *Choice) choose(view storage.Reader, name string) (none backup.Backup, _ error) {
	l := c.listing
	if b, isListed := l.Find(name); isListed {
		return b, nil
	}
	switch revision, until := model.BackupBefore(name), model.BackupTime(name); {
	case l.Err != nil:
		return none, l.Err
	case revision != 0 && l.Deployment != nil:
		return c.beforeRevision(view, revision)
	case name == model.LatestBackup && l.isRestoredLatest():
		c.warn("latest is backup %s, because it was restored, and the cluster has had no backup since", l.restore.Backup)
		return c.choose(view, l.restore.Backup)
	case name == model.LatestBackup:
		return c.latest(view)
	case name == model.LostBackup:
		return none, model.Errorf(model.CodeInvalid, "only a restore takes the name lost, because a site may have several losses; oprc-pm objects backups %s lists their ids", shell.Quote(l.Key))
	case name == model.ReplacedBackup:
		return c.replaced()
	case until.Sub(c.request.Now) > futureLeeway:
		return none, model.Errorf(model.CodeInvalid, "%s is in the future, because the node's time is %s; for the newest objects, use latest",
			name, c.request.Now.UTC().Format(time.RFC3339))
	case !until.IsZero():
		return c.atTime(backup.MergeRequest{Until: until})
	case l.mayBePreviewed(name):
		if base, err := c.atTime(backup.MergeRequest{Until: backup.TimeOfMergedID(name), Previewed: name}); err == nil {
			return base, nil
		}
	case !model.IsBackupName(name) && !backup.IsID(name):
		return none, model.Errorf(model.CodeNotFound, "there is no backup %.100q; name an id, latest, before-REVISION, replaced, or a time such as "+
			`2027-01-02T14:05:00+01:00. The command line also takes "2027-01-02 14:05", 14:05 and 2h`, name)
	}
	return none, l.missing(name)
}

func (l *Listing) missing(name string) error {
	return model.Errorf(model.CodeNotFound, "there is no backup %.100q; oprc-pm objects backups %s lists them", name, shell.Quote(l.Key))
}

func (c *Choice) beforeRevision(view storage.Reader, revision uint64) (backup.Backup, error) {
	l, name := c.listing, c.request.Name
	own := slices.DeleteFunc(l.Own(), func(b backup.Backup) bool {
		return !b.IsBeforeRevision(l.Deployment, revision) || b.Predates(l.revision)
	})
	if len(own) == 0 {
		return backup.Backup{}, cmp.Or(refuseNewMember(view, l.Deployment, revision), l.suggestLaterBackup(view, revision), l.missing(name))
	}
	if l.revision == nil {
		c.warn("revision %d is no longer stored, so %s matches only by its number; check the age of the backup", revision, name)
	}
	return backup.NewestIgnoringPins(own)
}

func (c *Choice) replaced() (backup.Backup, error) {
	own := slices.DeleteFunc(c.listing.Own(), func(b backup.Backup) bool { return !b.Replaced })
	if len(own) == 0 {
		return backup.Backup{}, c.listing.missing(model.ReplacedBackup)
	}
	if len(own) > 1 {
		c.warn("replaced is the backup of the last restore only; %s", earlierReplacedText(own[1:]))
	}
	return backup.NewestIgnoringPins(own)
}

// atTime returns the base of a merge to a time.
func (c *Choice) atTime(merge backup.MergeRequest) (backup.Backup, error) {
	c.Merge = &merge
	c.among = slices.DeleteFunc(c.ownOrFormerProject(merge.Until), func(b backup.Backup) bool {
		return b.Replaced || b.Damaged || b.CreatedAt.After(merge.Until)
	})
	if len(c.among) == 0 {
		return backup.Backup{}, model.Errorf(model.CodeNotFound, "there is no backup from before %s; oprc-pm objects backups %s lists them", c.request.Name, shell.Quote(c.listing.Key))
	}
	return backup.NewestIgnoringPins(c.among)
}

// latest returns the latest of the deployment's own backups. It warns about skipped backups that a user might have
// expected instead.
func (c *Choice) latest(view storage.Reader) (backup.Backup, error) {
	l, all := c.listing, c.ownOrFormerProject(time.Time{})
	own := slices.DeleteFunc(slices.Clone(all), func(b backup.Backup) bool { return b.Replaced })
	if len(own) == 0 {
		return backup.Backup{}, l.missing(model.LatestBackup)
	}
	c.Merge, c.among = &backup.MergeRequest{}, own
	if others := max(l.OfEarlierProject, len(l.OfCluster())-len(all)); others > 0 {
		c.warn("latest passes over %s that another project, or an earlier one with this name, has made; an admin can name one by its id", model.Counted(others, "backup"))
	}
	if all[0].Replaced {
		c.warn("latest passes over backup %s, which has the objects that a restore replaced; to undo that restore, name it by its id", all[0].ID)
	}
	if len(own) > 1 && own[0].IsOnlyForLossCheck() && own[1].IsOpenLoss() { // no schedule and no user has asked for it
		own = own[1:]
	}
	if warning := backup.FutureBackupWarning(own); warning != "" {
		c.warn("%s", warning)
	}
	latest, err := backup.Latest(own)
	if err == nil && c.request.ToRestore && l.Deployment != nil {
		err = l.refuseEmptied(view, own)
	}
	return latest, err
}

// ownOrFormerProject chooses the backups to search. It returns those of the deployment's current project, if one of them
// was made at or before until; a zero until accepts any backup. Otherwise it looks for such backups in a project that
// the deployment belonged to earlier, because a deployment keeps its objects when it moves to another project.
func (c *Choice) ownOrFormerProject(until time.Time) []backup.Backup {
	l, own := c.listing, c.listing.Own()
	precedes := func(b backup.Backup) bool { return until.IsZero() || !b.CreatedAt.After(until) }
	if l.Deployment == nil || slices.ContainsFunc(own, precedes) {
		return own
	}
	former := slices.DeleteFunc(l.OfCluster(), func(b backup.Backup) bool { return !precedes(b) || !b.BelongsTo(l.Deployment) })
	if len(former) == 0 {
		return own
	}
	newest := former[0]
	c.warn("the backup is from project %s, which had the deployment before", newest.Project)
	return slices.DeleteFunc(former, func(b backup.Backup) bool { return b.Owner != newest.Owner })
}

// earlierReplacedText names the backups with the objects that earlier restores have replaced. Those objects are in no
// other backup.
func earlierReplacedText(earlier []backup.Backup) string {
	ids := make([]string, len(earlier))
	for i := range earlier {
		ids[i] = earlier[i].ID
	}
	return "the objects that an earlier restore has replaced are in backup " + model.NameList(ids) + ", which you must name by its id"
}

// suggestLaterBackup is called if there is no backup "before-N" for revision N, the given number. The cluster may have
// skipped revision N, and received the same change only with a later revision M. In that case suggestLaterBackup
// returns an error that suggests "before-M".
func (l *Listing) suggestLaterBackup(view storage.Reader, number uint64) error {
	later := slices.DeleteFunc(l.Own(), func(b backup.Backup) bool { return b.Before <= number || !b.IsBeforeRevision(l.Deployment, b.Before) })
	if len(later) == 0 {
		return nil
	}
	b, members := later[len(later)-1], []model.Deployment{*l.Deployment}
	var err error
	if group := l.Deployment.Group(); group != "" {
		members, err = storage.DecodeGroup(view, l.Deployment.PackageName, group)
	}
	for i := 0; i < len(members) && err == nil; i++ {
		content := func(number uint64) string {
			revision, _, failed := storage.DecodeRevision(view, members[i].Key, number)
			err = cmp.Or(err, failed)
			return revision.ContentText()
		}
		if brought := content(number); l.revision != nil && brought != content(number-1) && brought == content(b.Before) {
			command := fmt.Sprintf("oprc-pm objects restore %s --from-backup before-%d --cluster %s", shell.Quote(l.Key), b.Before, b.Cluster)
			return model.Errorf(model.CodeNotFound, "there is no backup before-%d, but revision %d has the same change; if the cluster got it only then, run %s",
				number, b.Before, strings.TrimSuffix(command, " --cluster "))
		}
	}
	return err
}

// refuseNewMember returns an error if the deployment joined its rollout group (deployments that share revision numbers)
// with the given revision or later. Such a deployment has no backup from before that revision.
func refuseNewMember(view storage.Reader, d *model.Deployment, number uint64) error {
	if d.Group() == "" {
		return nil
	}
	own, isStored, err := storage.DecodeRevision(view, d.Key, number-1)
	if err != nil || isStored && !own.Withdrawn {
		return err
	}
	members, err := storage.DecodeGroup(view, d.PackageName, d.Group())
	for i := 0; i < len(members) && err == nil; i++ {
		var theirs model.Revision
		// A group's revision is kept for all of its members or for none. So if another member has the previous
		// revision, this deployment was not a member then.
		if theirs, _, err = storage.DecodeRevision(view, members[i].Key, number-1); theirs.Group.Name == d.Group() {
			return model.Errorf(model.CodeNotFound, "deployment %q was no part of group %s before revision %d, so it has no backup before-%[3]d; leave it out", d.Key, d.Group(), number)
		}
	}
	return err
}

// refuseEmptied refuses to restore "latest" if the site's volume lost its files, and the latest backup was made after
// that. Comparing the numbers of objects in the backups would not detect this, because publications (sets of objects
// that the leader delivers to the sites) may have recreated all ids.
func (l *Listing) refuseEmptied(view storage.Reader, own []backup.Backup) error {
	refuse := func(id, other string) error {
		return model.Errorf(model.CodeConflict, "the volume lost its files after backup %s, and the latest backup, %s, was made after that. Name one of them by its id%s",
			id, own[0].ID, other).Because(model.ReasonObjectBackupPinned)
	}
	list := make([]model.ObjectBackup, len(own))
	for i, b := range own {
		if i > 0 && b.PrecedesLoss() && !backup.IsSupersededByRestore(l.restore, b.ID) {
			return refuse(b.ID, ", or keep both with "+model.MendCommand(l.Key, b.Cluster))
		}
		list[i] = b.ObjectBackup
	}
	return storage.ScanPrefix(view, storage.UnitKey(l.Key, own[0].Cluster, ""), func(_, record []byte) (bool, error) {
		unit, err := model.ParseUnit(record)
		if id := model.LastBackupBefore(list, time.UnixMilli(unit.EmptiedAt)); id != model.LatestBackup {
			err = refuse(id, "")
		}
		return true, err
	})
}
