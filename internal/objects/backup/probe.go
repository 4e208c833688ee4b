package backup

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"
)

// A listing or a transfer may take minutes, so its timeout is long. If there are several destinations, a short probe
// runs first, so that an unresponsive destination does not delay the work at the others.

const (
	probeTimeout = 10 * time.Second
	// silentFor is how long a destination is treated as unresponsive after a probe has timed out.
	silentFor = 30 * time.Second
	// probeFolder is the folder that a probe lists. It is always empty, because no deployment can have this name.
	probeFolder = "@probe"
)

var errSilent = errors.New("it has not answered for ten seconds")

// silence holds the state of the probes that detect whether one destination is unresponsive.
type silence struct {
	// probes allows only one probe at a time, because a call to a hanging network share cannot be canceled.
	probes singleflight.Group
	// noticed is when a probe last timed out, or nil.
	noticed atomic.Pointer[time.Time]
}

// EnableProbes turns on a short probe before each use of a destination, so that an unresponsive destination does not
// delay the others. It does nothing for a single destination, which gets the full timeout to respond.
func EnableProbes(all []Destination) {
	if len(all) > 1 {
		for i := range all {
			all[i].silence = &silence{}
		}
	}
}

// probe returns an error, within probeTimeout, if the destination does not respond. It always returns nil unless
// EnableProbes has turned probes on.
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
