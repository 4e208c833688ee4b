package web

import (
	"bytes"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"github.com/oprc/oprc-pm/model"
)

// Decoding a body can take several hundred times its size in memory, so semaphores limit how many bodies are decoded at
// once (I10). Small, large and huge bodies have separate semaphores, so one size class never waits for another. A
// request acquires its semaphore after the whole body has arrived, and releases it before the response is sent, so a
// slow client blocks no other request (I8).

const (
	// smallBytesAtOnce and largeBytesAtOnce limit the total size of the small and of the large bodies that are decoded
	// concurrently. A body above the limit is decoded alone.
	smallBytesAtOnce = 4 * model.SmallInput
	largeBytesAtOnce = 8 * model.SmallInput
	// hugeBytes is the size above which a body counts as huge. Huge bodies are decoded one at a time.
	hugeBytes = 1 << 20
	// aliasedAtOnce limits how many small bodies that may contain YAML aliases are decoded concurrently. Aliases can
	// expand a few lines into a large document.
	aliasedAtOnce = 4
	// queuedBodies limits the total size of the large and huge bodies that are waiting or being decoded, as a multiple
	// of MaxBodyBytes.
	queuedBodies = 32
)

// decodeQueues holds one semaphore for each class of body. Together they limit concurrent decoding.
type decodeQueues struct {
	small, aliased, large, huge *semaphore.Weighted
	// largeBytes is the total size of the large and huge bodies that are waiting or being decoded.
	largeBytes atomic.Int64
}

func newDecodeQueues() *decodeQueues {
	return &decodeQueues{
		small: semaphore.NewWeighted(smallBytesAtOnce), aliased: semaphore.NewWeighted(aliasedAtOnce),
		large: semaphore.NewWeighted(largeBytesAtOnce), huge: semaphore.NewWeighted(1),
	}
}

// DecodeSlot is the share of a decoding semaphore that a request has acquired, and which permits the request to decode
// its body. The zero value is a released slot.
type DecodeSlot struct {
	queues *decodeQueues
	queue  *semaphore.Weighted
	// weight is the amount acquired from queue, and largeBytes is the amount added to queues.largeBytes.
	weight, largeBytes int64
}

// AcquireDecodeSlot waits until the request's body may be decoded. The caller must release the slot.
func (rq Request) AcquireDecodeSlot(format model.Format) (DecodeSlot, error) {
	body, queues := rq.Ctx.PostBody(), rq.Node.decoding
	size := int64(len(body))
	t := DecodeSlot{queues: queues, queue: queues.small, weight: size}
	switch {
	case size > model.SmallInput:
		t.queue, t.weight, t.largeBytes = queues.large, min(size, largeBytesAtOnce), size
		if size > hugeBytes {
			t.queue, t.weight = queues.huge, 1
		}
		if queues.largeBytes.Add(size) > queuedBodies*int64(rq.Node.LiveConfig.Load().MaxBodyBytes) {
			queues.largeBytes.Add(-size)
			rq.Node.Counters.Overloads.Inc()
			return DecodeSlot{}, model.Errorf(model.CodeUnavailable, "too many large bodies are waiting to be decoded; try again")
		}
	case format != model.JSON && bytes.IndexByte(body, '&') >= 0 && bytes.IndexByte(body, '*') >= 0:
		t.queue, t.weight = queues.aliased, 1
	}
	// Use Node.Closing as the context, because it is canceled as soon as a shutdown begins. The shutdown then does not
	// have to wait for the requests that are queued here.
	if !t.queue.TryAcquire(t.weight) && t.queue.Acquire(rq.Node.Closing, t.weight) != nil {
		queues.largeBytes.Add(-t.largeBytes)
		return DecodeSlot{}, model.Errorf(model.CodeUnavailable, "this node is shutting down; try again")
	}
	return t, nil
}

// IsSmallBody reports whether the body is small and has no YAML aliases, so that its decoded form is small too.
func (t *DecodeSlot) IsSmallBody() bool { return t.queue == t.queues.small }

// IsHugeBody reports whether the slot is held for a body larger than hugeBytes.
func (t *DecodeSlot) IsHugeBody() bool { return t.queue != nil && t.queue == t.queues.huge }

// Release frees the slot, so that waiting bodies can be decoded. Further calls do nothing.
func (t *DecodeSlot) Release() {
	if t.queue != nil {
		t.queues.largeBytes.Add(-t.largeBytes)
		t.queue.Release(t.weight)
		*t = DecodeSlot{}
	}
}
