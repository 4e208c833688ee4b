package backup

import (
	"maps"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// siteLosses is what the records of a site's units should say about its losses.
type siteLosses struct {
	open int
	// decided is the EmptiedAt whose loss, if it has left one, is counted. It is 0 if there is none.
	decided int64
}

// AddLosses implements dispatch.Deps.AddLosses. It leaves a record as it is until this leader has listed its backups.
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

// publishLosses passes the losses of each site on, and notes which sites need a backup for a decision. isListing means
// that the shelves are about to change.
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
		k.deps.Changed(k.key)
	}
}

// isDecided reports whether the volume before a unit's present one was judged. If that needs a backup, it asks for one.
// The caller holds Scheduler.mu.
func (k *keeper) isDecided(s *Subject, one *series, unit *model.UnitStatus) bool {
	if volume, isCollected := k.decided[one.cluster]; s.EffectiveBackup().Changes && (isCollected || k.decided == nil) {
		return volume == unit.VolumeID
	}
	if slices.ContainsFunc(one.shelves, func(f shelf) bool { return f.volume == hashOfVolume(unit.VolumeID) && f.newest.ID == one.newest().ID }) {
		return true
	}
	one.toDecide = unit.EmptiedAt
	return false
}

// openLosses counts the losses that no destination has as closed. isListed means that some destination has answered.
func (one *series) openLosses() (open int, isListed bool) {
	var isOpen map[string]bool
	for _, f := range one.shelves {
		isListed = isListed || !f.listed.IsZero()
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
