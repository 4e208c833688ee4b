package dispatch

import (
	"fmt"
	"math"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// failure returns why the rollout cannot continue, or "" if nothing has failed yet.
func (r rollout) failure(p *progress) string {
	var refused, late []clusterState
	limit := r.limit()
	left := limit - r.stalled()
	for _, place := range r.clusters {
		switch {
		case place.stage != stageMoving:
		case place.refused:
			refused = append(refused, place)
		default:
			late = append(late, place)
		}
	}
	missing := append(namesOf(late), r.unknown...)
	if len(missing) > 0 && left > 0 {
		p.sooner(left)
	}
	switch {
	case len(refused) > 0:
		return withReasons("refused by "+model.NameList(namesOf(refused)), refused)
	case len(missing) > 0 && left <= 0:
		return withReasons(fmt.Sprintf("not running within %s in %s", span(limit), model.NameList(missing)), late)
	}
	return ""
}

// blocked returns the clusters whose unit must be running before the next wave starts. With
// on_failure continue, failed clusters are excluded.
func (r rollout) blocked() []string {
	var clusters []string
	late := r.stalled() >= r.limit()
	for _, place := range r.clusters {
		if place.stage != stageMoving {
			continue
		}
		if r.spec.OnFailure == model.OnFailureContinue && (place.refused || late) {
			continue
		}
		clusters = append(clusters, place.cluster)
	}
	return clusters
}

// limit returns how long the rollout may go without progress.
func (r rollout) limit() time.Duration { return r.spec.ProgressDeadline.Or(r.deadline) }

// stalled returns how long the rollout has made no progress.
func (r rollout) stalled() time.Duration {
	if !r.carried(model.RolloutProgressing) {
		return 0
	}
	return r.stood
}

// youngest returns how long the rollout's newest unit has been running, or forever if there is none
// yet.
func (r rollout) youngest() time.Duration {
	age := time.Duration(math.MaxInt64)
	for _, place := range r.clusters {
		if place.stage == stageFresh {
			age = min(age, place.ran)
		}
	}
	return age
}
