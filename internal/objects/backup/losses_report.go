package backup

import (
	"maps"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// siteLosses is what the unit records of a site should say about the site's data losses. A data loss is a backup with
// entries that the site has lost, because its volume was replaced or rolled back. It is open until it is recovered or
// dismissed.
type siteLosses struct {
	open int
	// decided is set if the site's volume was found empty, and the check for lost data is finished, so that open
	// includes any resulting loss. It then equals UnitStatus.EmptiedAt, the time at which the volume was found empty.
	// Otherwise it is 0.
	decided int64
}

// AddLosses writes the number of open data losses into a deployment's unit records, and clears EmptiedAt once an empty
// volume has been checked for lost data. It leaves a record unchanged until this leader has listed that cluster's
// backups. It implements dispatch.Deps.AddLosses.
func (s *Scheduler) AddLosses(key string, units []model.UnitStatus) {
	var losses map[string]siteLosses
	s.mu.Lock()
	if k := s.keepers[key]; k != nil {
		losses = k.losses
	}
	s.mu.Unlock()
	for i := range units {
		if known, is := losses[units[i].Cluster]; is {
			known.addTo(&units[i])
		}
	}
}

func (l siteLosses) addTo(u *model.UnitStatus) {
	u.Losses = l.open
	if u.EmptiedAt == l.decided {
		u.EmptiedAt = 0
	}
}

// publishLosses makes each site's number of data losses available to AddLosses, and records which sites need a backup
// to check an empty volume for lost data. isListing means that the backups are being listed right now, so the known
// backups may be out of date.
func (k *keeper) publishLosses(isListing bool) {
	s := k.subject.Load()
	emptied := map[string]*model.UnitStatus{}
	for i := range s.Units {
		if u := &s.Units[i]; u.StartedEmpty && u.VolumeID != "" && u.Phase != model.UnitDeleting {
			emptied[u.Cluster] = u
		}
	}
	losses, isNews := make(map[string]siteLosses, len(k.series)), false
	k.mu.Lock()
	for _, one := range k.series {
		open, isListed := one.openLosses()
		if !isListed {
			continue
		}
		known := siteLosses{open: open}
		one.toDecide = 0
		if unit, is := emptied[one.cluster]; is {
			isCurrent := !isListing && !k.touched[one.cluster] && k.unlisted == nil
			if k.isDecided(s, one, unit) && isCurrent {
				known.decided = unit.EmptiedAt
			}
		}
		losses[one.cluster], isNews = known, isNews || known != k.losses[one.cluster]
	}
	for i := range s.Units { // an earlier leader may have recorded a loss
		_, is := losses[s.Units[i].Cluster]
		_, was := k.losses[s.Units[i].Cluster]
		isNews = isNews || is && !was && s.Units[i].Losses != 0
	}
	k.losses = losses
	k.mu.Unlock()
	if isNews {
		k.deps.OnReportChanged(k.key)
	}
}

// isDecided is called for a unit that has started with an empty volume. It reports whether the leader has checked if
// data was lost with the volume that the unit had before. If that check needs a new backup, isDecided requests one. The
// caller holds Scheduler.mu.
func (k *keeper) isDecided(s *Subject, one *series, unit *model.UnitStatus) bool {
	if volume, isCollected := k.decided[one.cluster]; s.EffectiveBackup().Changes && (isCollected || k.decided == nil) {
		return volume == unit.VolumeID
	}
	if slices.ContainsFunc(one.summaries, func(f listingSummary) bool {
		return f.volume == hashOfVolume(unit.VolumeID) && f.newest.ID == one.newest().ID
	}) {
		return true
	}
	one.toDecide = unit.EmptiedAt
	return false
}

// openLosses counts the cluster's data losses that no destination records as closed. isListed is true if at least one
// destination has been listed.
func (one *series) openLosses() (open int, isListed bool) {
	var isOpen map[string]bool
	for _, f := range one.summaries {
		isListed = isListed || f.number != 0
		for id, here := range f.isOpen {
			if isOpen == nil {
				isOpen = map[string]bool{}
			}
			elsewhere, isKnown := isOpen[id]
			isOpen[id] = here && (elsewhere || !isKnown)
		}
	}
	maps.DeleteFunc(isOpen, func(_ string, is bool) bool { return !is })
	return len(isOpen), isListed
}
