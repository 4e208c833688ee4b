package resumable

import "time"

const (
	// These are the minimum, initial and maximum number of bytes that may be in flight.
	minWindow, firstWindow, maxWindow = 4 << 10, 16 << 10, 1 << 20
	// allowedDelay is how long our bytes may wait in the queues of a link.
	allowedDelay = 500 * time.Millisecond
	// maxBaseRoundTrip is the longest round-trip time that we assume for an idle link. Anything above it is queueing
	// delay from another stream, and we must not add our own allowedDelay on top of that.
	maxBaseRoundTrip = time.Second
)

// window decides how many bytes may be in flight.
type window struct {
	size int
	// trip is the shortest round trip so far.
	trip time.Duration
}

func newWindow() window { return window{size: firstWindow, trip: maxBaseRoundTrip} }

// learn adjusts the window size after a frame was acknowledged. took is the frame's round-trip time, and inFlight is
// how many bytes were in flight when it was sent. Their ratio estimates the link's bandwidth.
func (w *window) learn(inFlight int, took time.Duration) {
	w.trip = min(w.trip, took)
	const fastestGrowth = 4
	factor := min(fastestGrowth, float64(w.trip+allowedDelay)/float64(took+1))
	floor := w.size // a sender with little to send says nothing against a large window
	if factor < 1 {
		floor = w.size / 2
	}
	w.size = min(max(int(factor*float64(inFlight)), floor, minWindow), maxWindow)
}

// frame returns the size of a full frame.
func (w *window) frame() int { return min(w.size/2, maxFrame) }
