package web

import (
	"bytes"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"github.com/oprc/oprc-pm/model"
)

// Decoding takes up to some hundred times the size of a body, so bodies take turns (I10). Small
// ones, large ones and huge ones each have a queue, and never wait for another. A body has arrived
// whole before it queues, and its turn ends before the response is sent, so a slow client holds no
// turn (I8).

const (
	// smallBytesAtOnce and largeBytesAtOnce limit the bytes that are decoded at once. A body above
	// the limit is decoded alone.
	smallBytesAtOnce = 4 * model.SmallInput
	largeBytesAtOnce = 8 * model.SmallInput
	// hugeBytes is the size above which a large body is huge. Huge bodies go one at a time.
	hugeBytes = 1 << 20
	// aliasedAtOnce limits the small bodies that may have YAML aliases, which can make a large
	// document of a few lines.
	aliasedAtOnce = 4
	// queuedBodies limits the bytes of large and huge bodies, as a multiple of the largest body.
	queuedBodies = 32
)

// decodeQueues holds the requests that decode their bodies or wait to.
type decodeQueues struct {
	small, aliased, large, huge *semaphore.Weighted
	// largeBytes is the size of the large bodies, waiting or not.
	largeBytes atomic.Int64
}

func newDecodeQueues() *decodeQueues {
	return &decodeQueues{
		small: semaphore.NewWeighted(smallBytesAtOnce), aliased: semaphore.NewWeighted(aliasedAtOnce),
		large: semaphore.NewWeighted(largeBytesAtOnce), huge: semaphore.NewWeighted(1),
	}
}

// Turn is the right to decode a body. The zero value is a turn that has ended.
type Turn struct {
	queues *decodeQueues
	queue  *semaphore.Weighted
	// weight is what it holds of queue, and largeBytes what it has added to queues.largeBytes.
	weight, largeBytes int64
}

// AwaitTurn waits until the body may be decoded. The caller must end the turn.
func (rq Request) AwaitTurn(format model.Format) (Turn, error) {
	body, queues := rq.Ctx.PostBody(), rq.Node.decoding
	size := int64(len(body))
	t := Turn{queues: queues, queue: queues.small, weight: size}
	switch {
	case size > model.SmallInput:
		t.queue, t.weight, t.largeBytes = queues.large, min(size, largeBytesAtOnce), size
		if size > hugeBytes {
			t.queue, t.weight = queues.huge, 1
		}
		if queues.largeBytes.Add(size) > queuedBodies*int64(rq.Node.Live.Load().MaxBodyBytes) {
			queues.largeBytes.Add(-size)
			rq.Node.Counters.Overloads.Inc()
			return Turn{}, model.Errorf(model.CodeUnavailable, "too many large bodies are waiting to be decoded; try again")
		}
	case format != model.JSON && bytes.IndexByte(body, '&') >= 0 && bytes.IndexByte(body, '*') >= 0:
		t.queue, t.weight = queues.aliased, 1
	}
	// Shutdown ends this wait as it ends the others, before it waits for requests.
	if !t.queue.TryAcquire(t.weight) && t.queue.Acquire(rq.Node.Closing, t.weight) != nil {
		queues.largeBytes.Add(-t.largeBytes)
		return Turn{}, model.Errorf(model.CodeUnavailable, "this node is shutting down; try again")
	}
	return t, nil
}

// Small reports whether the body is known to decode to little.
func (t *Turn) Small() bool { return t.queue == t.queues.small }

// Huge reports whether the turn is held for a body above hugeBytes.
func (t *Turn) Huge() bool { return t.queue != nil && t.queue == t.queues.huge }

// End lets the next bodies be decoded. Further calls do nothing.
func (t *Turn) End() {
	if t.queue != nil {
		t.queues.largeBytes.Add(-t.largeBytes)
		t.queue.Release(t.weight)
		*t = Turn{}
	}
}
