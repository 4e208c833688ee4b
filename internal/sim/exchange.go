package sim

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
)

// These are the names of the calls that the simulator serves, as they appear in the call journal and in Faults.
const (
	callHealth   = "health"
	callCheck    = "check"
	callTopology = "topology"
	callFigures  = "figures"
	callDeploy   = "deploy"
	callStatus   = "status"
	callRecord   = "record"
	callRecords  = "records"
	callDelete   = "delete"

	callKubeGet     = "kube-get"
	callKubeList    = "kube-list"
	callKubeWatch   = "kube-watch"
	callKubeCreate  = "kube-create"
	callKubePatch   = "kube-patch"
	callKubeDelete  = "kube-delete"
	callKubeForward = "kube-forward"
	callKubeReview  = "kube-review"

	// callInvoke runs a method in a data grid, through a port-forward.
	callInvoke = "invoke"
)

var callNames = []string{callHealth, callDeploy, callStatus, callRecord, callRecords, callDelete, callCheck, callTopology, callFigures,
	callKubeGet, callKubeList, callKubeWatch, callKubeCreate, callKubePatch, callKubeDelete, callKubeForward, callKubeReview, callInvoke}

// Protocols of a call.
const (
	protocolHTTP = "http"
	protocolGRPC = "grpc"
	protocolKube = "kubernetes"
)

// Names of the HTTP headers and gRPC metadata of a call.
const (
	headerTerm        = "X-Oprc-Term"
	headerGeneration  = "X-Oprc-Generation"
	headerDeployment  = "X-Oprc-Deployment"
	headerCorrelation = "X-Correlation-Id"
	headerIdempotency = "Idempotency-Key"
	headerTrace       = "Traceparent"
)

// refusal is an error response.
type refusal struct {
	status  int
	code    string
	message string
}

func (r *refusal) Error() string { return r.message }

// asRefusal returns err as a refusal; an internal error becomes a 500.
func asRefusal(err error) *refusal {
	if r, ok := errors.AsType[*refusal](err); ok {
		return r
	}
	return &refusal{http.StatusInternalServerError, "internal", "the simulator cannot keep its state"}
}

// errCut means that the caller gets no response: it has disconnected, or the connection is cut on
// purpose.
var errCut = errors.New("no answer is given")

// answer is the result of a call: an HTTP status, a body, and the call's effect.
type answer struct {
	status int
	body   any
	effect Effect
}

// exchange is one call in progress, over either protocol.
type exchange struct {
	call  Call
	shown callerCredentials
	// problem is the error from parsing the call's headers, or nil.
	problem error
	// seen is the highest term that the simulator has seen, if the call was rejected because its term is older. The
	// response carries it in the same header that requests use for their term.
	seen uint64
	// do executes the call. It may fill in more fields of call.
	do func(call *Call) (answer, error)
}

// newExchange reads a call's headers. get returns the value of a header, or "".
func newExchange(protocol, name, unit string, get func(header string) string) *exchange {
	x := &exchange{call: Call{
		Name: name, Protocol: protocol, Unit: unit,
		Deployment:     get(headerDeployment),
		CorrelationID:  get(headerCorrelation),
		IdempotencyKey: get(headerIdempotency),
		Traceparent:    get(headerTrace),
	}}
	x.shown.authorization = get("Authorization")
	x.problem = errors.Join(
		headerNumber(get(headerTerm), headerTerm, &x.call.Term),
		headerNumber(get(headerGeneration), headerGeneration, &x.call.Generation),
	)
	return x
}

func headerNumber(text, name string, into *uint64) error {
	if text == "" {
		return nil
	}
	value, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return &refusal{http.StatusBadRequest, "invalid", name + ": must be a number"}
	}
	*into = value
	return nil
}

// run executes a call, subject to the injected faults. The error is a *refusal or errCut. If garbage is true, the
// caller of run must send nonsense instead of the response.
func (s *Sim) run(ctx context.Context, x *exchange) (reply answer, garbage bool, err error) {
	s.download(ctx)
	reply, err = s.perform(ctx, x)
	if err != nil && ctx.Err() != nil {
		return reply, false, errCut // the caller disconnected, or the simulator is stopping
	}
	if errors.Is(err, errCut) {
		return reply, false, err
	}
	if err != nil {
		return reply, false, asRefusal(err)
	}
	if s.faults.hang(ctx, x.call.Name, func(f Faults) bool { return f.HangReply }) != nil {
		return reply, false, errCut
	}
	f := s.faults.get()
	if f.DropReply && f.concern(x.call.Name) {
		return reply, false, errCut
	}
	return reply, f.Garbage && f.concern(x.call.Name), nil
}

// perform executes one call and adds it to the simulator's journal of calls. Calls take effect one at a time, so the
// journal lists them in the order of their effects.
func (s *Sim) perform(ctx context.Context, x *exchange) (reply answer, err error) {
	if err = x.problem; err == nil {
		err = s.before(ctx, x)
	}
	if refused := (*refusal)(nil); err != nil && !errors.As(err, &refused) {
		return answer{}, err // nothing happened
	}

	s.commitMu.Lock()
	defer s.commitMu.Unlock()
	if err == nil && s.platform == nil { // the platform's CRMs ignore terms
		if err = s.advance(x.call.Term); err != nil && x.call.Term < s.Term() {
			x.seen = s.Term()
		}
	}
	if err == nil {
		reply, err = x.do(&x.call)
	} else {
		reply.effect = EffectRefused
	}
	x.call.At, x.call.Status, x.call.Effect = s.cfg.Now().UTC(), reply.status, reply.effect
	if err != nil {
		x.call.Status = asRefusal(err).status
	}
	s.journal.add(x.call)
	return reply, err
}

// before applies the injected faults that precede a call's effect, and authenticates the caller. If it returns a
// *refusal, that must be sent to the caller. Any other error means that the caller is gone.
func (s *Sim) before(ctx context.Context, x *exchange) error {
	name := x.call.Name
	f := s.faults.get()
	if f.concern(name) && f.Latency > 0 {
		if !wait.For(ctx, time.Duration(f.Latency)) {
			return ctx.Err()
		}
	}
	if err := s.faults.hang(ctx, name, func(f Faults) bool { return f.Hang }); err != nil {
		return err
	}
	if err := s.admit(x.shown); err != nil {
		return err
	}
	f = s.faults.get()
	if refused := f.refuses(&x.call); refused != nil {
		return refused
	}
	s.mu.Lock()
	unlucky := f.concern(name) && f.ErrorRate > 0 && s.rng.Float64() < f.ErrorRate
	s.mu.Unlock()
	if unlucky {
		return &refusal{http.StatusServiceUnavailable, "unavailable", "the simulated cluster is unavailable"}
	}
	return nil
}

// refuses returns the refusal that the faults prescribe for a call regardless of its content, or
// nil.
func (f Faults) refuses(call *Call) error {
	if slices.Contains(f.Unimplemented, call.Name) {
		return &refusal{http.StatusNotImplemented, "unimplemented", "the simulated CRM does not know this call"}
	}
	switch {
	case !f.concern(call.Name):
		return nil
	case f.Status != 0:
		return &refusal{f.Status, "fault", "a fault was injected"}
	case f.StaleTerm && call.Term > 0:
		return staleTerm()
	}
	return nil
}
