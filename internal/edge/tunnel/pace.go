package tunnel

import (
	"context"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/gorilla/websocket"

	"github.com/oprc/oprc-pm/internal/wait"
)

// Admins can use kubectl at a site through its agent's tunnel. A large response could fill a whole HTTP/2 stream window
// (streamWindow), which takes 8 s to send at 256 kbit/s, and all other responses would wait behind it. So an agent
// sends the responses for kubectl in small batches, called rounds. A round ends with a WebSocket ping, whose pong
// confirms that the round has crossed the link.

const (
	// freeBytes is how many bytes at the start of each response are sent without pacing, so that a short response never
	// waits.
	freeBytes = 2 << 10
	// A round has as many bytes as the link carries in roundTime, within these limits.
	minRound, maxRound = 4 << 10, 1 << 20
	roundTime          = 250 * time.Millisecond
	// maxRoundTripTime is the highest round-trip time that is expected of an idle link. A longer one is caused by
	// queueing behind another transfer.
	maxRoundTripTime = time.Second
)

// Pace wraps the handler of an agent's tunnel, so that responses for kubectl leave bandwidth for other traffic. Call it
// before the first Read. ctx must end with the tunnel.
func (t *Socket) Pace(ctx context.Context, handler http.Handler) http.Handler {
	p := &pacer{socket: t, closed: ctx.Done(), pong: make(chan struct{}, 1), lock: make(chan struct{}, 1), trip: maxRoundTripTime}
	t.SetPongHandler(func(round string) error {
		if round == strconv.FormatInt(p.round.Load(), 10) {
			wait.Wake(p.pong)
		}
		return nil
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get(KubectlHeader) != "" {
			w = &pacedAnswer{ResponseWriter: w, pacer: p, allowed: freeBytes}
		}
		handler.ServeHTTP(w, r)
	})
}

// pacer divides each round (a batch of bytes that a pong confirms) among the kubectl responses of one tunnel.
type pacer struct {
	socket *Socket
	closed <-chan struct{}
	round  atomic.Int64
	pong   chan struct{}

	// lock guards the fields below. It is a channel, so that waiting responses get it in order of arrival.
	lock chan struct{}
	// These fields describe the current round: its size in bytes, the bytes that may still be sent, and its start.
	size, left int
	began      time.Time
	// trip is the shortest wait for a pong so far.
	trip time.Duration
}

// take waits until some of the wanted bytes may be sent, and returns how many. The caller writes them after take has
// released the lock, so a client that does not read blocks no other client.
func (p *pacer) take(wanted int) int {
	p.lock <- struct{}{}
	defer func() { <-p.lock }()
	if p.left == 0 {
		p.nextRound()
	}
	taken := min(wanted, p.left, p.size/8) // the next ping may overtake these bytes, so they must be few
	p.left -= taken
	return taken
}

// nextRound waits for the pong that confirms the current round, and sizes the next round by how long the current one
// took. If a response has little data to send, its rounds take long, and therefore shrink. That is intended, because
// such a response gives no evidence that the link could carry more.
func (p *pacer) nextRound() {
	asked, round := time.Now(), strconv.FormatInt(p.round.Add(1), 10)
	_ = p.socket.WriteControl(websocket.PingMessage, []byte(round), time.Time{}) // the next write fails too
	select {
	case <-p.pong:
	case <-p.closed:
	case <-time.After(pingTimeout): // a lost pong must not stop the transfer
	}
	p.trip = min(p.trip, time.Since(asked))
	growth := min(2, (p.trip+roundTime).Seconds()/time.Since(p.began).Seconds())
	p.size = min(max(int(growth*float64(p.size)), minRound), maxRound)
	p.left = p.size
	p.began = time.Now()
}

// pacedAnswer is an http.ResponseWriter that writes only as fast as its pacer allows.
type pacedAnswer struct {
	http.ResponseWriter
	pacer   *pacer
	allowed int
}

func (a *pacedAnswer) Write(data []byte) (written int, _ error) {
	for written < len(data) {
		rest := data[written:]
		if a.allowed == 0 {
			a.allowed = a.pacer.take(len(rest))
		}
		n, err := flushing{a.ResponseWriter}.Write(rest[:min(len(rest), a.allowed)])
		a.allowed -= n
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

// Unwrap returns the underlying writer, for http.ResponseController.
func (a *pacedAnswer) Unwrap() http.ResponseWriter { return a.ResponseWriter }
