package backup

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"
)

// A listing or a transfer may take minutes, so its timeout is long. With several destinations, a short probe precedes
// it, so that a silent destination holds up no other.

const (
	probeTimeout = 10 * time.Second
	// silentFor is how long a destination counts as silent after a probe without an answer.
	silentFor = 30 * time.Second
	// probeFolder is empty, because no deployment can have this name.
	probeFolder = "@probe"
)

var errSilent = errors.New("it has not answered for ten seconds")

// silence is what the probes of one destination have found.
type silence struct {
	// probes runs one at a time, because nothing can end a call to a share that hangs.
	probes singleflight.Group
	// noticed is when a probe last had no answer, or nil.
	noticed atomic.Pointer[time.Time]
}

// KeepApart keeps destinations from holding each other up. A single one keeps all its time to answer.
func KeepApart(all []Destination) {
	if len(all) > 1 {
		for i := range all {
			all[i].silence = &silence{}
		}
	}
}

// probe returns an error within probeTimeout if work at this destination would hold up that at the others.
func (d Destination) probe(ctx context.Context) error {
	if d.silence == nil {
		return nil
	}
	if at := d.silence.noticed.Load(); at != nil && time.Since(*at) < silentFor {
		return errSilent
	}
	answer := d.silence.probes.DoChan("", func() (any, error) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), probeTimeout) // other callers share the answer
		defer cancel()
		return d.in(probeFolder).Walk(ctx)
	})
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case result := <-answer:
		if !errors.Is(result.Err, context.DeadlineExceeded) {
			return nil // a refusal is an answer too
		}
	case <-time.After(probeTimeout):
	}
	d.silence.noticed.Store(new(time.Now()))
	return errSilent
}
