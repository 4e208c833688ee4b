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
	// stuckAfter is how long a site may be online without progress before its delivery is reported as stuck.
	stuckAfter = 10 * time.Minute
	// The delay between attempts starts at minRetryDelay and doubles up to maxRetryDelay. It also applies after a
	// success, to give the unit record time to show the new version.
	minRetryDelay, maxRetryDelay = 10 * time.Second, 5 * time.Minute
)

type deliveryKey struct{ deployment, cluster, publication string }

// pendingDelivery tracks the attempts to deliver one publication (a named file of objects) to an online site that lacks
// its current version.
type pendingDelivery struct {
	// p and at are the publication and the site, as read by the last reconcile.
	p  *storage.Publication
	at *site
	// stop cancels the attempt that is running or waiting for a semaphore. It is nil if there is no such attempt.
	stop     context.CancelFunc
	hasSlot  bool
	attempts int
	retryAt  time.Time
	failure  string
	// furthest is the highest number of objects that any attempt has delivered since the last complete delivery. An
	// attempt makes progress only when it exceeds that number. So a delivery counts as stuck if its attempts always end
	// at the same object, whether they fail there or a new version replaces them.
	furthest   int
	progressAt time.Time
}

func (e *pendingDelivery) interrupt() {
	if e.stop != nil {
		e.stop()
	}
}

// reconcileSite adds the site's pending deliveries to errands, starts the next one, and returns the site's worst
// delivery problem. The site's guard (the sidecar in the data grid's pod that receives the objects) accepts one
// delivery at a time, so the smallest file goes first.
func (r *run) reconcileSite(ctx context.Context, s *State, at *site, deliveries map[deliveryKey]*pendingDelivery) (worst model.DeliveryTrouble) {
	lacking := slices.DeleteFunc(s.wantedAt(at), at.has)
	if at.isOffline { // going offline does not fix the trouble
		if slices.ContainsFunc(lacking, func(p *storage.Publication) bool { return p.Name == at.Delivery.Publication }) {
			return at.Delivery
		}
		return worst
	}
	slices.SortStableFunc(lacking, func(a, b *storage.Publication) int { return a.Objects - b.Objects })
	var next *pendingDelivery
	isBusy := false
	for _, p := range lacking {
		key := deliveryKey{s.key, at.Cluster, p.Name}
		e := cmp.Or(r.pending[key], newPendingDelivery(p, at))
		deliveries[key], isBusy = e, isBusy || e.stop != nil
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

// newPendingDelivery begins to track a publication that a site lacks. If the unit record says that the delivery is
// stuck, it stays stuck, so that neither an outage nor a change of leader resets that status.
func newPendingDelivery(p *storage.Publication, at *site) *pendingDelivery {
	if at.Delivery.Stuck && at.Delivery.Publication == p.Name {
		return &pendingDelivery{p: p, at: at}
	}
	return &pendingDelivery{p: p, at: at, progressAt: time.Now()}
}

// update stores the latest publication and site, and cancels an attempt that is outdated or blocked. An outdated
// attempt that still waits for a semaphore keeps its position in the queue. Otherwise frequently published versions
// would never reach the last sites.
func (e *pendingDelivery) update(p *storage.Publication, at *site, reason model.DeliveryReason) {
	if isHeld := reason != model.DeliveryUnderway; isHeld || e.p.Stamp != p.Stamp || e.at.GridPod != at.GridPod {
		e.attempts, e.retryAt, e.failure = 0, time.Time{}, ""
		if isHeld || e.hasSlot {
			e.interrupt()
		}
	}
	e.p, e.at = p, at
}

func (r *run) start(ctx context.Context, key string, e *pendingDelivery) {
	ctx, stop := context.WithCancel(ctx)
	own := r.deploymentSemaphores[key]
	e.stop = stop
	r.working.Go(func() {
		defer wait.Wake(r.wake)
		defer stop()
		err := withSemaphore(ctx, own, func() error {
			return withSemaphore(ctx, r.semaphore, func() error { return r.attempt(ctx, key, e).run(ctx) })
		})
		r.mu.Lock()
		defer r.mu.Unlock()
		e.stop, e.hasSlot = nil, false
		if ctx.Err() != nil {
			return
		}
		pause := wait.Backoff(e.attempts, minRetryDelay, maxRetryDelay)
		e.attempts, e.retryAt, e.failure = e.attempts+1, time.Now().Add(pause), ""
		if err == nil {
			e.furthest = 0
		} else if !errors.Is(err, errOutdated) {
			e.failure = failureText(err, e.at.Cluster)
			r.Archive.Logger.Warn("a delivery failed, will retry", "deployment", key, "publication", e.p.Name, "cluster", e.at.Cluster, "after", pause, "err", err)
		}
	})
}

// attempt returns a delivery of the newest version of e's publication. The caller has acquired the semaphores.
func (r *run) attempt(ctx context.Context, key string, e *pendingDelivery) *delivery {
	r.mu.Lock()
	defer r.mu.Unlock()
	e.hasSlot = true
	d := &delivery{Deps: r.Deps, key: key, p: e.p, at: *e.at}
	d.onProgress = func(objects int) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if objects > e.furthest && ctx.Err() == nil {
			e.furthest, e.progressAt, e.failure = objects, time.Now(), ""
		}
	}
	d.onLedger = func(ledger string) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.reports[siteKey{key, d.at.Cluster}] = report{ledger, d.at.GridPod}
	}
	return d
}

func withSemaphore(ctx context.Context, turns chan struct{}, work func() error) error {
	select {
	case turns <- struct{}{}:
		defer func() { <-turns }()
		return work()
	case <-ctx.Done():
		return ctx.Err()
	}
}

// failureText describes an error for users with the viewer role, who must not see object ids. A guard's error message
// is safe to show, because a guard names objects only in its results.
func failureText(err error, cluster string) string {
	text := backup.ViewerMessage(err)
	if known, is := errors.AsType[*model.Error](err); is && known.Code == model.CodeClusterFailed {
		text = fmt.Sprintf("%.500s", known.Message)
	}
	return strings.TrimPrefix(text, "cluster "+cluster+": ")
}
