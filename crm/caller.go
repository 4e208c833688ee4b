package crm

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/wait"
)

// caller holds the logic that the HTTP and gRPC clients share: timeouts, concurrency limits, retries of reads, and
// metrics.
type caller struct {
	cluster  string
	timeout  time.Duration
	attempts int
	metrics  *clientMetrics
	// credentials are sent with each call and must not appear in any error.
	credentials *credentials

	// leaderSlots and otherSlots are semaphores that limit the calls in flight. Calls made as the leader (with a Term
	// in their Origin) use leaderSlots, so that other callers cannot block them. The health probe uses neither.
	leaderSlots, otherSlots chan struct{}
}

func newCaller(cfg ClusterConfig, set *metrics.Set) caller {
	return caller{
		cluster: cfg.Name, timeout: cfg.Timeout, attempts: cfg.RetryAttempts,
		metrics:     newClientMetrics(set, cfg.Name),
		credentials: newCredentials(cfg),
		leaderSlots: make(chan struct{}, cfg.MaxConcurrency),
		otherSlots:  make(chan struct{}, cfg.MaxConcurrency),
	}
}

func (c *caller) countInto(total *atomic.Uint64) { c.metrics.total = total }

// read tries a call up to attempts times, with backoff.
func (c *caller) read(ctx context.Context, call string, from Origin, do func(context.Context) error) error {
	for attempt := 1; ; attempt++ {
		err := c.once(ctx, call, from, do)
		if ClassOf(err) != ClassRetryable || attempt >= c.attempts || ctx.Err() != nil {
			return err
		}
		if !wait.For(ctx, wait.Jitter(wait.Backoff(attempt-1, 100*time.Millisecond, time.Minute), 0.5)) {
			return err
		}
	}
}

// once makes a single attempt of a call, subject to the concurrency limit and the timeout. Any error that do returns
// must be a *CallError.
func (c *caller) once(ctx context.Context, call string, from Origin, do func(context.Context) error) (err error) {
	begin := time.Now()
	defer func() { c.metrics.observe(call, ClassOf(err), time.Since(begin)) }()

	callCtx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	release, err := c.acquire(callCtx, call, from)
	if err != nil {
		return c.canceled(ctx, c.transportError(call, err))
	}
	defer release()
	return c.canceled(ctx, c.credentials.hide(do(callCtx)))
}

// canceled marks err as canceled if the call got no response because its caller gave up. ctx is the
// caller's context, without the call's own timeout.
func (c *caller) canceled(ctx context.Context, err error) error {
	var failed *CallError
	if !errors.Is(ctx.Err(), context.Canceled) || !errors.As(err, &failed) || failed.Status != 0 || failed.Class != ClassRetryable {
		return err
	}
	return &CallError{Cluster: c.cluster, Call: failed.Call, Class: ClassCanceled, Message: "canceled", NotSent: failed.NotSent, Err: failed.Err}
}

// errNoSlot means that a call timed out while it waited for the cluster's concurrency limit to admit it.
var errNoSlot = errors.New("too many calls in flight")

func (c *caller) acquire(ctx context.Context, call string, from Origin) (release func(), err error) {
	slots := c.otherSlots
	switch {
	case call == CallHealth:
		return func() {}, nil
	case from.Term != 0:
		slots = c.leaderSlots
	}
	select {
	case slots <- struct{}{}:
		return func() { <-slots }, nil
	case <-ctx.Done():
		return nil, errors.Join(errNoSlot, ctx.Err())
	}
}

func (c *caller) fail(call string, class Class, reason string, err error) error {
	return &CallError{Cluster: c.cluster, Call: call, Class: class, Message: reason, Err: err}
}

// notSent returns the error for a call that failed before anything was sent.
func (c *caller) notSent(call string, class Class, reason string, err error) error {
	return &CallError{Cluster: c.cluster, Call: call, Class: class, Message: reason, NotSent: true, Err: err}
}

// transportError classifies a call that got no complete response.
func (c *caller) transportError(call string, err error) error {
	failed := &CallError{Cluster: c.cluster, Call: call, Class: ClassRetryable, Err: err}
	failed.describeTransport(err)
	return failed
}

// tooLarge returns the reason for a response that exceeds the limit. An unreadable response counts
// as no response: the call may have taken effect, and it is safe to retry.
func tooLarge(limit int64) string { return fmt.Sprintf("answer exceeds %d bytes", limit) }

const (
	reasonMalformed = "response is malformed"
	reasonBadID     = "unit id cannot be addressed"
	reasonGaveBadID = "returned an unusable id"
)

// maxIDBytes limits an id returned by a CRM, because the id is stored with the unit. It is the
// maximum length of a Kubernetes object name.
const maxIDBytes = 253

// usableID reports whether a CRM's id can be stored and used in a path.
func usableID(id string) bool {
	unclean := func(r rune) bool { return unicode.IsControl(r) || r == utf8.RuneError }
	return id != "" && id != "." && id != ".." && len(id) <= maxIDBytes && !strings.ContainsFunc(id, unclean)
}

// Printable makes text from a CRM safe to store: one line of limited length.
func Printable(text string) string {
	const limit = 200
	clean := strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f || r == '\uFFFD' {
			return ' '
		}
		return r
	}, text)
	if runes := []rune(clean); len(runes) > limit {
		clean = string(runes[:limit]) + "..."
	}
	return strings.TrimSpace(clean)
}
