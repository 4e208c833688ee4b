package etcd

import (
	"context"
	"errors"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// logins sends etcd one login at a time. Checking a password is expensive by design, and etcd
// finishes the check even if the caller has given up. The client logs in for each stream that it
// opens, and soon retries if there is no response. So once etcd is too slow, as it is when all
// nodes come back together, it would do nothing but logins from then on.
type logins struct {
	mu sync.Mutex // guards the fields below
	// last is the newest login, in progress or finished, or nil.
	last *login
	// late counts the logins that have timed out since one last completed.
	late int
}

// login is a login attempt that any number of callers wait for.
type login struct {
	done chan struct{}
	// The following fields are set before done is closed.
	answer *pb.AuthenticateResponse
	err    error
	ended  time.Time
	// taken is true once a caller has the response. Later callers need a new login, because etcd
	// may have forgotten this one. logins.mu guards it.
	taken bool
}

const (
	// loginPatience is the longest that a login may take. loginKeeps is how long its response is
	// kept for a caller that retries.
	loginPatience = time.Minute
	loginKeeps    = 30 * time.Second
)

// do returns the result of the login in progress, of one that finished after its callers had left,
// or of a new one. The login outlives ctx.
func (l *logins) do(ctx context.Context, ask func(context.Context) (*pb.AuthenticateResponse, error)) (*pb.AuthenticateResponse, error) {
	one := l.join(ctx, ask)
	select {
	case <-one.done:
	case <-ctx.Done():
		return nil, status.FromContextError(ctx.Err()).Err()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	one.taken = true
	return one.answer, one.err
}

func (l *logins) join(ctx context.Context, ask func(context.Context) (*pb.AuthenticateResponse, error)) *login {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.last != nil && l.last.serves() {
		return l.last
	}
	one := &login{done: make(chan struct{})}
	l.last = one
	// The first login gets less time than other requests, because it is not yet known which members
	// work, and the next login goes to another member.
	patience := min(connectTimeout<<min(l.late, 10), loginPatience)
	go func() { // ends when the connection closes, at the latest
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), patience)
		defer cancel()
		answer, err := ask(ctx)
		l.mu.Lock()
		defer l.mu.Unlock()
		if status.Code(err) == codes.DeadlineExceeded {
			l.late++
		} else {
			l.late = 0
		}
		one.answer, one.err, one.ended = answer, err, time.Now()
		close(one.done)
	}()
	return one
}

// serves reports whether a new caller gets this login's response. The caller holds logins.mu.
func (l *login) serves() bool {
	select {
	case <-l.done:
		return !l.taken && l.err == nil && time.Since(l.ended) < loginKeeps
	default:
		return true
	}
}

// invoke makes a request fail with the reason while no member is reachable. The client would
// otherwise wait and then report only a timeout.
func (l *logins) invoke(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	into, login := reply.(*pb.AuthenticateResponse)
	if !login {
		return invoke(ctx, method, req, reply, cc, append(opts, grpc.WaitForReady(false))...)
	}
	answer, err := l.do(ctx, func(ctx context.Context) (*pb.AuthenticateResponse, error) {
		answer := new(pb.AuthenticateResponse)
		// The options may point to data of a caller that has already returned.
		err := invoke(ctx, method, req, answer, cc, grpc.WaitForReady(false))
		return answer, err
	})
	// The client sends its old token with a login, and etcd 3.4 refuses a login with a token that it has forgotten. An
	// empty token makes the client drop the old one, and log in again with its next request.
	if errors.Is(rpctypes.Error(err), rpctypes.ErrInvalidAuthToken) {
		return nil
	}
	if err != nil {
		return err
	}
	into.Header, into.Token = answer.Header, answer.Token
	return nil
}
