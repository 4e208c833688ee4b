package failover

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Decide computes what to do at time now. It is pure: the same state and time give the same
// decisions, and in is not modified.
//
// Nothing is queued. Pending moves are derived from the facts each time, so an eviction disappears
// when its cluster returns.
func (c Config) Decide(in State, now time.Time) Decisions {
	r := &round{cfg: c, in: in, now: now}
	r.out.Waiting, r.out.Drains = map[string]int{}, map[string]Drain{}
	for name, cluster := range in.Clusters {
		if cluster.Draining {
			r.out.Drains[name] = Drain{}
		}
		if cluster.Site || in.RareProbes {
			r.cfg.MinLostTime = c.MinLostTime + c.SiteProbeLag
		}
	}
	r.out.Memory.Requested = maps.Clone(in.Memory.Requested)
	if r.out.Memory.Requested == nil {
		r.out.Memory.Requested = map[Place]MoveRequest{}
	}
	r.updateBrake()
	for _, d := range in.Deployments {
		r.evaluate(d)
	}
	r.withdraw()
	r.spend()
	return r.out
}

// round is one decision in progress.
type round struct {
	cfg Config
	in  State
	now time.Time
	out Decisions
	// leaving holds the evictions that are due. returning holds the readmissions that are due; a readmission lets a
	// deployment use a cluster again that it had to leave.
	leaving, returning []move
	// wanted is the set of (deployment, cluster) pairs that have an eviction in r.leaving.
	wanted map[Place]bool
	// evictionsBlocked means that the brake (see updateBrake) is on, or would be on if the suspect clusters, whose
	// probes have just begun to fail, were counted as lost.
	evictionsBlocked bool
}

// move is a due eviction or readmission.
type move struct {
	place   Place
	reason  string
	message string
	due     time.Time
}

// minBrakeClusters is the minimum number of clusters for the brake to apply. The brake stops evictions while most
// clusters look lost. With fewer clusters, a deployment in a lost cluster has at most one other cluster to go to, and
// the planner already leaves a deployment where it is if no other cluster fits. That is enough protection.
const minBrakeClusters = 3

// updateBrake turns on the brake, which stops evictions, as soon as most clusters look lost. It releases the brake once
// most have looked alive for BrakeHoldOff. Each returning cluster restarts that wait: after an outage clusters return
// one by one, and the late ones must not be emptied meanwhile.
func (r *round) updateBrake() {
	suspects := 0
	for _, cluster := range r.in.Clusters {
		switch {
		case !cluster.HasAnswered:
			continue
		case cluster.lost():
			r.out.Lost++
		case cluster.Suspect:
			suspects++
		}
		r.out.Known++
	}
	most := func(count int) bool { return r.out.Known >= minBrakeClusters && 2*count > r.out.Known }
	brake := r.in.Memory.Brake
	switch {
	case most(r.out.Lost):
		brake = Brake{On: true}
	case brake.On && (brake.ClearSince.IsZero() || r.out.Lost < brake.Lost):
		brake.ClearSince, brake.Lost = r.now, r.out.Lost
	case brake.On:
		brake.Lost = r.out.Lost
	}
	if brake.On && !brake.ClearSince.IsZero() && !r.now.Before(brake.ClearSince.Add(r.cfg.BrakeHoldOff)) {
		brake = Brake{}
	}
	if brake.On && !brake.ClearSince.IsZero() {
		r.scheduleRound(brake.ClearSince.Add(r.cfg.BrakeHoldOff))
	}
	r.out.Memory.Brake = brake
	r.evictionsBlocked = brake.On || most(r.out.Lost+suspects)
}

// evaluate collects the evictions and readmissions that are due for one deployment.
func (r *round) evaluate(d Deployment) {
	for _, avoided := range d.Avoided {
		r.evaluateReturn(d, avoided)
	}
	for _, name := range d.Placed {
		place := Place{d.Key, name}
		if slices.ContainsFunc(d.Avoided, func(a model.AvoidedCluster) bool { return a.Cluster == name }) {
			continue // the deployment is already leaving
		}
		// If a cluster was removed, the planner itself moves the deployment away.
		if cluster, exists := r.in.Clusters[name]; exists {
			r.evaluateEviction(d, place, cluster)
		}
	}
}

// evaluateEviction decides whether a deployment must leave a cluster.
func (r *round) evaluateEviction(d Deployment, place Place, cluster Cluster) {
	m := move{place: place}
	switch {
	case cluster.Draining:
		r.noteDrain(d, place)
		m.reason, m.message, m.due = model.AvoidDrain, fmt.Sprintf("cluster %s is being drained", place.Cluster), r.now
		if r.evictionsBlocked && cluster.Status != model.ClusterHealthy {
			r.out.Held++
			return
		}
	case d.Failover && cluster.Status == model.ClusterUnhealthy && !cluster.Since.IsZero():
		toleration := r.cfg.Toleration
		if d.Toleration != nil {
			toleration = *d.Toleration
		}
		m.reason, m.due = model.AvoidFailover, later(cluster.Since.Add(toleration), r.confirmed(cluster))
		m.message = fmt.Sprintf("cluster %s has been unhealthy for longer than %v", place.Cluster, toleration)
		if r.now.Before(m.due) {
			r.scheduleRound(m.due)
			return
		}
		if r.evictionsBlocked {
			r.out.Held++
			return
		}
	default:
		return
	}
	r.out.Waiting[place.Cluster]++
	r.leaving = append(r.leaving, m)
}

// noteDrain counts a deployment in the progress report (Drain) of the draining cluster that it is placed in. The
// deployment counts as staying if it was asked to leave, the dispatcher had time to respond, and no other cluster is
// eligible. Otherwise it counts as leaving.
func (r *round) noteDrain(d Deployment, place Place) {
	drain := r.out.Drains[place.Cluster]
	ask, asked := r.in.Memory.Requested[place]
	answered := asked && !ask.IsReadmission && (ask.IsRetry || !r.now.Before(ask.At.Add(r.cfg.responseTimeout(ask))))
	if answered && d.Stranded {
		at, _ := slices.BinarySearch(drain.Staying, d.Key)
		drain.Staying = slices.Insert(drain.Staying, at, d.Key)
	} else {
		drain.Leaving++
	}
	r.out.Drains[place.Cluster] = drain
}

// confirmed returns the earliest time at which this leader may act on a cluster's current status: the status must have
// lasted for MinLostTime, and this leader must have watched the clusters for NewLeaderDelay.
func (r *round) confirmed(cluster Cluster) time.Time {
	return later(cluster.Since.Add(r.cfg.MinLostTime), r.in.WatchingSince.Add(r.cfg.NewLeaderDelay))
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// evaluateReturn decides whether a deployment may return to a cluster that it left.
func (r *round) evaluateReturn(d Deployment, avoided model.AvoidedCluster) {
	m := move{place: Place{d.Key, avoided.Cluster}, reason: avoided.Reason, due: r.now}
	cluster, exists := r.in.Clusters[avoided.Cluster]
	switch {
	case !exists:
		m.message = fmt.Sprintf("cluster %s does not exist any more", avoided.Cluster)
	case cluster.Draining || cluster.Cordoned:
		return
	case avoided.Reason == model.AvoidDrain && cluster.Status != model.ClusterUnhealthy && cluster.Status != model.ClusterUnknown:
		m.message = fmt.Sprintf("cluster %s is not being drained any more", avoided.Cluster)
	case cluster.Status != model.ClusterHealthy:
		return
	default:
		m.due = later(cluster.Since.Add(r.cfg.RecoveryPeriod), r.in.WatchingSince.Add(r.cfg.NewLeaderDelay))
		m.message = fmt.Sprintf("cluster %s has been healthy for %v", avoided.Cluster, r.cfg.RecoveryPeriod)
		if r.now.Before(m.due) {
			r.scheduleRound(m.due)
			return
		}
	}
	r.returning = append(r.returning, m)
}

// withdraw cancels requested evictions that are no longer due because the cluster recovered, the deployment disabled
// failover, or the brake came on. It also forgets the requests that have been carried out.
func (r *round) withdraw() {
	r.wanted = map[Place]bool{}
	for _, m := range r.leaving {
		r.wanted[m.place] = true
	}
	avoided := map[Place]bool{}
	for _, d := range r.in.Deployments {
		for _, a := range d.Avoided {
			avoided[Place{d.Key, a.Cluster}] = true
		}
	}
	for place, ask := range r.out.Memory.Requested {
		switch {
		case ask.IsReadmission && !avoided[place], !ask.IsReadmission && avoided[place]:
			delete(r.out.Memory.Requested, place) // done
		case !ask.IsReadmission && !r.wanted[place]:
			delete(r.out.Memory.Requested, place)
			r.out.Withdraw = append(r.out.Withdraw, place)
		}
	}
	slices.SortFunc(r.out.Withdraw, comparePlaces)
}

// spend requests as many of the due moves as the rate limit (Budget) allows: first evictions, then readmissions, then
// retries of moves that the dispatcher could not make earlier.
func (r *round) spend() {
	budget := r.refill()
	spent := func(m move, back bool) bool {
		if budget.Moves < 1 {
			return false
		}
		budget.Moves--
		_, again := r.out.Memory.Requested[m.place]
		ask := MoveRequest{At: r.now, IsReadmission: back, IsRetry: again}
		r.out.Memory.Requested[m.place] = ask
		r.scheduleRound(r.now.Add(r.cfg.responseTimeout(ask)))
		if back {
			r.out.Readmit = append(r.out.Readmit, Readmission{m.place, m.message})
		} else {
			r.out.Evict = append(r.out.Evict, Eviction{m.place, m.reason, m.message})
		}
		return true
	}
	first, again := r.split(r.leaving)
	back, backAgain := r.split(r.returning)
	short := false
	for _, list := range []struct {
		moves []move
		back  bool
	}{{first, false}, {back, true}, {again, false}, {backAgain, true}} {
		for _, m := range list.moves {
			short = short || !spent(m, list.back)
		}
	}
	if short {
		r.scheduleRound(r.now.Add(time.Duration((1 - budget.Moves) / r.cfg.rate() * float64(time.Second))))
	}
	r.out.Memory.Budget = budget
}

// split sorts the due moves and separates those never requested from those whose earlier request
// has timed out.
func (r *round) split(moves []move) (first, again []move) {
	slices.SortFunc(moves, func(a, b move) int {
		return cmp.Or(a.due.Compare(b.due), comparePlaces(a.place, b.place))
	})
	for _, m := range moves {
		ask, asked := r.in.Memory.Requested[m.place]
		if _, still := r.out.Memory.Requested[m.place]; !asked || !still {
			first = append(first, m)
			continue
		}
		if due := ask.At.Add(r.cfg.responseTimeout(ask)); r.now.Before(due) {
			r.scheduleRound(due)
			continue
		}
		again = append(again, m)
	}
	// The oldest request goes first, so that every move gets its turn.
	slices.SortStableFunc(again, func(a, b move) int {
		return r.in.Memory.Requested[a.place].At.Compare(r.in.Memory.Requested[b.place].At)
	})
	return first, again
}

// firstResponseTimeout is how long to wait for the result of a first request.
const firstResponseTimeout = 2 * time.Second

// responseTimeout returns how long to wait for the dispatcher to carry out a requested move. The first wait is short,
// because on a new leader the dispatcher may have started a moment after the failover controller and missed the
// request.
func (c Config) responseTimeout(ask MoveRequest) time.Duration {
	if ask.IsRetry {
		return c.RetryInterval
	}
	return min(firstResponseTimeout, c.RetryInterval)
}

// rate returns how many moves are added to the budget per second.
func (c Config) rate() float64 { return float64(c.MaxEvictionsPerMinute) / 60 }

// burst is how many moves may be made at once.
func (c Config) burst(placed int) float64 {
	return float64(max(1, min(c.MaxEvictionsPerMinute, (placed+9)/10)))
}

func (r *round) refill() Budget {
	full, budget := r.cfg.burst(r.in.PlacedCount), r.in.Memory.Budget
	if budget.At.IsZero() {
		return Budget{Moves: full, At: r.now}
	}
	if passed := r.now.Sub(budget.At); passed > 0 {
		budget.Moves += passed.Seconds() * r.cfg.rate()
		budget.At = r.now
	}
	budget.Moves = min(full, budget.Moves)
	return budget
}

// scheduleRound schedules another round for the given time.
func (r *round) scheduleRound(at time.Time) {
	if r.out.NextRoundAt.IsZero() || at.Before(r.out.NextRoundAt) {
		r.out.NextRoundAt = at
	}
}

func comparePlaces(a, b Place) int {
	return cmp.Or(cmp.Compare(a.Cluster, b.Cluster), cmp.Compare(a.Deployment, b.Deployment))
}
