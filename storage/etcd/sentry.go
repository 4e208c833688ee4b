package etcd

import (
	"context"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/oprc/oprc-pm/internal/wait"
)

// A member of etcd may hang: it keeps its connections and accepts new ones, but never responds.
// Every third request would then block on it, and so would the watch and the lease if they use it.
// The transport's own pings notice this after 13 seconds, or never, because a member that is
// waiting for its disk still answers pings. So the sentry sends every member a request that only a
// working member can answer. A silent member gets no requests until it responds again, and its
// connection is closed, so that blocked requests continue through the other members.

const (
	// askEvery is the pause between rounds of probes, and silentAfter is a probe's timeout. A
	// hanging write is retried elsewhere after the sum of both, so a lease must last longer than
	// that.
	askEvery    = 500 * time.Millisecond
	silentAfter = 2 * time.Second
	// connectPause is the pause while no member is connected. Nothing is sent then.
	connectPause = 100 * time.Millisecond
)

// reply is the outcome of a probe.
type reply struct {
	from *endpoint
	// silent is the connection that timed out, or nil.
	silent *link
}

// sentry keeps requests away from members that do not answer.
type sentry struct {
	store *Store
	kv    pb.KVClient
	// left holds the addresses of the members that are being avoided.
	left map[string]bool
	// unanswered counts the rounds since a member last worked.
	unanswered int
}

func (s *Store) runSentry(ctx context.Context) {
	y := &sentry{store: s, kv: pb.NewKVClient(s.client.ActiveConnection()), left: map[string]bool{}}
	for ctx.Err() == nil {
		replies := y.askAll(ctx)
		if ctx.Err() != nil {
			return
		}
		wait.For(ctx, y.evaluate(replies))
	}
}

// evaluate switches from silent members to working ones, and returns the time until the next round.
func (y *sentry) evaluate(replies []reply) time.Duration {
	var silent []reply
	works := false
	for _, r := range replies {
		switch {
		case r.from.works.Load():
			works = true
			if y.left[r.from.addr] {
				delete(y.left, r.from.addr)
				y.store.logger.Info("a member of etcd answers again", "member", r.from.addr)
			}
		case r.silent != nil:
			silent = append(silent, r)
		}
	}
	switch {
	case works:
		y.unanswered = 0
		for _, r := range silent {
			y.leave(r)
		}
	case len(silent) > 0:
		y.unanswered++
		y.connectAnew(silent)
		return 0 // waiting for the response was a long enough pause
	case len(replies) == 0:
		return connectPause
	}
	return wait.Jitter(askEvery, 0.2)
}

// leave moves all requests that are blocked on a silent member to other members. Once reconnected,
// the member gets no requests, so its new connection can stay open.
func (y *sentry) leave(r reply) {
	if !r.from.used.Swap(false) {
		return
	}
	y.left[r.from.addr] = true
	y.store.logger.Warn("a member of etcd does not answer; using the other members", "member", r.from.addr)
	r.silent.cut()
}

// connectAnew reconnects when no member responds, because there may be several members behind one
// address. A slow etcd needs time to respond, however, so this happens only after two rounds, then
// four, eight and so on.
func (y *sentry) connectAnew(silent []reply) {
	if n := y.unanswered; n < 2 || n&(n-1) != 0 {
		return
	}
	for _, r := range silent {
		y.store.logger.Debug("etcd does not answer; reconnecting", "member", r.from.addr)
		r.silent.cut()
	}
}

// askAll probes all connected members concurrently.
func (y *sentry) askAll(ctx context.Context) []reply {
	var (
		round   round
		all     sync.WaitGroup
		mu      sync.Mutex // guards replies
		replies []reply
	)
	for range y.store.cfg.Endpoints {
		all.Go(func() {
			q := &probe{round: &round}
			silent := y.ask(ctx, q)
			if q.to == nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			replies = append(replies, reply{from: q.to, silent: silent})
		})
	}
	all.Wait()
	return replies
}

// ask makes one linearizable read, which a member answers only if its Raft works. It records
// whether the member responded, and returns the connection if nothing arrived on it in time.
func (y *sentry) ask(ctx context.Context, q *probe) (silent *link) {
	ctx, cancel := context.WithTimeout(context.WithValue(requireLeader(ctx), probeKey{}, q), silentAfter)
	defer cancel()
	asked := time.Now()
	var from peer.Peer
	_, err := y.kv.Range(ctx, &pb.RangeRequest{Key: []byte(y.store.keys.of(headKey)), KeysOnly: true}, grpc.Peer(&from))
	code := status.Code(err)
	if q.to == nil || code == codes.Canceled {
		return nil
	}
	if code != codes.DeadlineExceeded {
		q.to.works.Store(err == nil)
		return nil
	}
	at, connected := from.LocalAddr.(linkAddr)
	if !connected || at.link.broughtSince(asked) {
		return nil // the response may be queued behind large responses to earlier requests
	}
	q.to.works.Store(false)
	return at.link
}
