package changefeed

import (
	"context"
	"sync"
	"time"
)

// lastReadTimeout is how long a last read waits for its unit to be deleted. That may never happen, as when a drain is
// taken back, and the site's changes are not collected meanwhile.
const lastReadTimeout = 3 * time.Minute

// LastRead asks a collector to read a site's changes once more when its data grid has stopped. The unit must be deleted
// only after Ready is closed, which also happens if no such read is possible.
type LastRead struct {
	Cluster string
	Ready   chan<- struct{}
}

// takeLastRead notes a request, which the site's next step carries out.
func (c *collector) takeLastRead(ctx context.Context, request LastRead) {
	ready, site := sync.OnceFunc(func() { close(request.Ready) }), c.sites[request.Cluster]
	if site == nil || site.Epoch == "" || c.unwritten != nil {
		ready()
		return
	}
	site.lastReadReady = ready
	c.poll(ctx)
}

// readLast returns the step of a last read.
func readLast(ready func()) func(context.Context, *Step) error {
	return func(ctx context.Context, j *Step) error {
		defer ready()
		ctx, cancel := context.WithTimeout(ctx, lastReadTimeout)
		defer cancel()
		j.onAwaitingEnd = ready
		return read(ctx, j)
	}
}
