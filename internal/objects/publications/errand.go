package publications

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

const (
	// stuckAfter is how long a site may be online without progress before it needs attention.
	stuckAfter = 10 * time.Minute
	// The pause after an attempt doubles up to longestPause. After a success, it is the time for the record to follow.
	firstPause, longestPause = 10 * time.Second, 5 * time.Minute
)

type errandKey struct{ deployment, cluster, publication string }

// errand is a publication that an online site lacks.
type errand struct {
	// p and at are from the last look.
	p  *storage.Publication
	at *site
	// stop is nil unless an attempt runs, or waits for its turn.
	stop     context.CancelFunc
	hasTurn  bool
	attempts int
	retryAt  time.Time
	failure  string
	// furthest is how many objects some attempt has passed since the last whole one. So attempts that fail, or are
	// overtaken by a new version, at the same object each time are no progress.
	furthest   int
	progressAt time.Time
}

func (e *errand) interrupt() {
	if e.stop != nil {
		e.stop()
	}
}

// tend adds the errands of a site to a map, starts the next one, and returns the worst trouble. A guard takes one
// delivery at a time, so the smallest file goes first.
func (r *run) tend(ctx context.Context, s *State, at *site, errands map[errandKey]*errand) (worst model.DeliveryTrouble) {
	lacking := slices.DeleteFunc(s.wantedAt(at), at.has)
	if at.isOffline { // a night mends nothing
		if slices.ContainsFunc(lacking, func(p *storage.Publication) bool { return p.Name == at.Delivery.Publication }) {
			return at.Delivery
		}
		return worst
	}
	slices.SortStableFunc(lacking, func(a, b *storage.Publication) int { return a.Objects - b.Objects })
	var next *errand
	isBusy := false
	for _, p := range lacking {
		key := errandKey{s.key, at.Cluster, p.Name}
		e := cmp.Or(r.errands[key], newErrand(p, at))
		errands[key], isBusy = e, isBusy || e.stop != nil
		reason, message := s.cause(p, at)
		e.update(p, at, reason)
		if reason == model.DeliveryUnderway && !time.Now().Before(e.retryAt) {
			next = cmp.Or(next, e)
		}
		trouble := model.DeliveryTrouble{Publication: p.Name, Message: cmp.Or(e.failure, message), Failed: e.failure != "", Stuck: time.Since(e.progressAt) >= stuckAfter}
		if at.stuckRestore != "" {
			trouble.Message, trouble.BehindRestore = at.stuckRestore, true
		}
		if !worst.Stuck && (trouble.Stuck || trouble.Failed || trouble.BehindRestore) {
			worst = trouble
		}
	}
	if next != nil && !isBusy {
		r.start(ctx, s.key, next)
	}
	return worst
}

// newErrand keeps a delivery stuck across an outage and a change of leader.
func newErrand(p *storage.Publication, at *site) *errand {
	if at.Delivery.Stuck && at.Delivery.Publication == p.Name {
		return &errand{p: p, at: at}
	}
	return &errand{p: p, at: at, progressAt: time.Now()}
}

// update ends an attempt that is outdated or held. One that waits keeps its place, or frequent versions would never
// reach the last sites.
func (e *errand) update(p *storage.Publication, at *site, reason model.DeliveryReason) {
	if isHeld := reason != model.DeliveryUnderway; isHeld || e.p.Stamp != p.Stamp || e.at.GridPod != at.GridPod {
		e.attempts, e.retryAt, e.failure = 0, time.Time{}, ""
		if isHeld || e.hasTurn {
			e.interrupt()
		}
	}
	e.p, e.at = p, at
}

func (r *run) start(ctx context.Context, key string, e *errand) {
	ctx, stop := context.WithCancel(ctx)
	own := r.turnsOf[key]
	e.stop = stop
	r.working.Go(func() {
		defer wait.Wake(r.wake)
		defer stop()
		err := inTurn(ctx, own, func() error { return inTurn(ctx, r.turns, func() error { return r.attempt(ctx, key, e).run(ctx) }) })
		r.mu.Lock()
		defer r.mu.Unlock()
		e.stop, e.hasTurn = nil, false
		if ctx.Err() != nil {
			return
		}
		pause := wait.Backoff(e.attempts, firstPause, longestPause)
		e.attempts, e.retryAt, e.failure = e.attempts+1, time.Now().Add(pause), ""
		if err == nil {
			e.furthest = 0
		} else if !errors.Is(err, errOutdated) {
			e.failure = failureText(err, e.at.Cluster)
			r.Archive.Logger.Warn("a delivery failed, will retry", "deployment", key, "publication", e.p.Name, "cluster", e.at.Cluster, "after", pause, "err", err)
		}
	})
}

// attempt returns the delivery of the newest version, for an errand that has got its turn.
func (r *run) attempt(ctx context.Context, key string, e *errand) *delivery {
	r.mu.Lock()
	defer r.mu.Unlock()
	e.hasTurn = true
	d := &delivery{Deps: r.Deps, key: key, p: e.p, at: *e.at}
	d.passed = func(objects int) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if objects > e.furthest && ctx.Err() == nil {
			e.furthest, e.progressAt, e.failure = objects, time.Now(), ""
		}
	}
	d.heard = func(ledger string) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.reports[siteKey{key, d.at.Cluster}] = report{ledger, d.at.GridPod}
	}
	return d
}

func inTurn(ctx context.Context, turns chan struct{}, work func() error) error {
	select {
	case turns <- struct{}{}:
		defer func() { <-turns }()
		return work()
	case <-ctx.Done():
		return ctx.Err()
	}
}

// failureText describes an error for viewers. A guard names objects only in its results, and never in a failure.
func failureText(err error, cluster string) string {
	text := backup.MessageOf(err)
	if known, is := errors.AsType[*model.Error](err); is && known.Code == model.CodeClusterFailed {
		text = fmt.Sprintf("%.500s", known.Message)
	}
	return strings.TrimPrefix(text, "cluster "+cluster+": ")
}
