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

// One streamWindow takes 8 s at 256 kbit/s, and all other answers would wait behind it. So an agent sends the answers
// for kubectl in rounds. A round ends with a ping of the WebSocket, whose pong says that the link has carried it.

const (
	// freeBytes of each answer are outside the rounds, so that a short one never waits.
	freeBytes = 2 << 10
	// A round has as many bytes as the link carries in roundTime, within these limits.
	minRound, maxRound = 4 << 10, 1 << 20
	roundTime          = 250 * time.Millisecond
	// longestTrip is the round trip of the farthest link. A longer one comes from the queue of another transfer.
	longestTrip = time.Second
)

// Pace wraps the handler of an agent's tunnel, so that its answers for kubectl leave room on the link. Call it before
// the first Read. ctx must end with the tunnel.
func (t *Socket) Pace(ctx context.Context, handler http.Handler) http.Handler {
	p := &pacer{socket: t, closed: ctx.Done(), pong: make(chan struct{}, 1), turn: make(chan struct{}, 1), trip: longestTrip}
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

// pacer shares the rounds of one tunnel among its answers.
type pacer struct {
	socket *Socket
	closed <-chan struct{}
	round  atomic.Int64
	pong   chan struct{}

	// turn guards the fields below. It serves the answers in the order of their arrival.
	turn chan struct{}
	// These describe the present round.
	size, left int
	began      time.Time
	// trip is the shortest wait for a pong so far.
	trip time.Duration
}

// take waits until some of the wanted bytes may be sent, and returns how many. The caller writes after its turn,
// so a client that does not read holds up no other.
func (p *pacer) take(wanted int) int {
	p.turn <- struct{}{}
	defer func() { <-p.turn }()
	if p.left == 0 {
		p.nextRound()
	}
	taken := min(wanted, p.left, p.size/8) // the next ping may overtake these bytes, so they must be few
	p.left -= taken
	return taken
}

// nextRound waits until the present round has arrived. A quiet stream proves nothing of the link, and its long rounds
// lead to small ones.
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

// pacedAnswer writes only the bytes that its pacer has allowed.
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

// Unwrap serves http.ResponseController.
func (a *pacedAnswer) Unwrap() http.ResponseWriter { return a.ResponseWriter }
