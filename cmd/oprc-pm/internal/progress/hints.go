package progress

import (
	"context"
	"errors"
	"time"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// ErrReadAgain means that a watch may have missed something, so that the caller must read the state again.
var ErrReadAgain = errors.New("read the state again")

// leastPatience is the shortest silence after which the state is read again.
const leastPatience = 5 * time.Second

// Hints is a watch for commands that wait. A node may refuse a watch, or keep a stale one open, so a change is only a
// hint, and the state decides.
type Hints struct {
	ctx      context.Context
	stream   *client.Watch
	silence  *time.Timer
	patience time.Duration
}

// WatchHints watches the changes after an index. lastRead is how long the caller has needed to read the state; reading
// it again and again takes at most a tenth of the time.
func WatchHints(ctx context.Context, c *client.Client, since uint64, lastRead time.Duration, kinds ...storage.Kind) *Hints {
	h := &Hints{ctx: ctx, patience: max(leastPatience, 10*lastRead)}
	watching, stop := context.WithCancelCause(ctx)
	h.stream = c.Watch(watching, since, kinds...)
	h.silence = time.AfterFunc(h.patience, func() { stop(ErrReadAgain) })
	return h
}

// Next returns the next change. It returns ErrReadAgain after a silence, and if no node can send the changes.
func (h *Hints) Next() (client.Change, error) {
	h.silence.Reset(h.patience)
	change, err := h.stream.Next()
	h.silence.Stop()
	if code := model.CodeOf(err); err != nil && h.ctx.Err() == nil && (code == model.CodeGone || code == model.CodeUnavailable) {
		err = ErrReadAgain
	}
	return change, err
}

// EndsEntry reports whether change, which Next has just returned, is the last one of its log entry.
func (h *Hints) EndsEntry(change client.Change) bool { return h.stream.Position() >= change.Index }

// Close ends the watch.
func (h *Hints) Close() {
	h.silence.Stop()
	h.stream.Close()
}

// OutlastsOutage reports whether a command that waits should read the state again after err, because no node could
// answer. The work goes on when the control plane is back, so only the command's own time limit ends the wait.
func OutlastsOutage(ctx context.Context, err error) bool {
	return err != nil && model.CodeOf(err) == model.CodeUnavailable && wait.For(ctx, time.Second)
}
