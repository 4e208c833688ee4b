package nodes

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/observe/telemetry"
)

const serviceName = "oprc-pm"

// healthAnswer is the health response in the format that existing clients and Helm charts expect.
type healthAnswer struct {
	Status    string        `json:"status"`
	Service   string        `json:"service"`
	Version   string        `json:"version"`
	Timestamp string        `json:"timestamp"`
	Storage   storageHealth `json:"storage"`
	// Node is the node that responded. The legacy package manager has no such field.
	Node string `json:"node"`
	// AcceptsWrites and WhyNoWrites don't affect the status code, because the platform's chart uses that as a liveness
	// probe, and a restart frees no disk.
	AcceptsWrites bool   `json:"accepts_writes"`
	WhyNoWrites   string `json:"why_no_writes,omitempty"`
}

type storageHealth struct {
	Status  string `json:"status"`
	Message string `json:"message,omitempty"`
	// Details describes the external system behind the store, if there is one.
	Details any `json:"details,omitempty"`
}

// detailed is a store that has Details for the health response. Details must not block.
type detailed interface{ Details() any }

// Health reports whether this node can serve: a leader is known and the node has caught up.
// It ignores the state of the CRMs.
func Health(rq web.Request) error {
	st := rq.Node.Store.Status()
	answer := healthAnswer{
		Status: "healthy", Service: serviceName, Version: rq.Node.Version, Node: rq.Node.NodeName,
		Timestamp: time.Now().UTC().Format(time.RFC3339Nano), Storage: storageHealth{Status: "ok"},
	}
	answer.WhyNoWrites = st.WhyNoWrites()
	answer.AcceptsWrites = answer.WhyNoWrites == ""
	code := fasthttp.StatusOK
	if !st.Ready {
		code = fasthttp.StatusServiceUnavailable
		answer.Status = "unhealthy"
		answer.Storage = storageHealth{Status: "error", Message: cmp.Or(st.Reason, "not ready")}
	}
	if d, ok := rq.Node.Store.(detailed); ok {
		answer.Storage.Details = d.Details()
	}
	return answerProbe(rq, code, answer)
}

// Livez reports that the process is responsive. It fails only for reasons that a restart
// would fix.
func Livez(rq web.Request) error {
	return answerProbe(rq, fasthttp.StatusOK, Alive(rq.Node.NodeName))
}

// LiveAnswer is the body of /livez.
type LiveAnswer struct {
	Status string `json:"status"`
	Node   string `json:"node"`
}

// Alive returns the body of /livez.
func Alive(node string) LiveAnswer { return LiveAnswer{"alive", node} }

// ReadyAnswer is the body of /readyz.
type ReadyAnswer struct {
	Ready        bool   `json:"ready"`
	Reason       string `json:"reason,omitempty"`
	Node         string `json:"node"`
	Role         string `json:"role"`
	AppliedIndex uint64 `json:"applied_index"`
}

// Status returns the HTTP status that goes with the answer.
func (a ReadyAnswer) Status() int {
	if a.Ready {
		return fasthttp.StatusOK
	}
	return fasthttp.StatusServiceUnavailable
}

// Readyz reports whether the node should get requests.
func Readyz(rq web.Request) error {
	answer := Readiness(rq.Ctx, rq.Node)
	return answerProbe(rq, answer.Status(), answer)
}

// Readiness finds out whether the node should get requests.
func Readiness(ctx context.Context, node *web.Node) ReadyAnswer {
	st := node.Store.Status()
	answer := ReadyAnswer{Ready: st.Ready, Node: node.NodeName, Role: string(st.Role), AppliedIndex: st.AppliedIndex}
	switch {
	case node.Draining.Load():
		answer.Ready, answer.Reason = false, "draining: this node is shutting down"
	case !st.Ready:
		answer.Reason = cmp.Or(st.Reason, "the store is not ready")
	case node.NotReady != nil:
		answer.Reason = node.NotReady(ctx)
		answer.Ready = answer.Reason == ""
	}
	return answer
}

// answerProbe responds to a probe, and forbids caching.
func answerProbe(rq web.Request, code int, v any) error {
	if err := rq.AnswerValue(v); err != nil {
		return err
	}
	rq.Ctx.Response.Header.Set(fasthttp.HeaderCacheControl, "no-store")
	if code == fasthttp.StatusServiceUnavailable {
		rq.Ctx.Response.Header.Set(fasthttp.HeaderRetryAfter, web.RetryAfterSeconds)
	}
	rq.Ctx.SetStatusCode(code)
	return nil
}

// Metrics writes the metrics of the process as Prometheus text, or as OpenMetrics if the
// client asks for it.
func Metrics(rq web.Request) error {
	AnswerMetrics(rq.Ctx, rq.Node.WriteMetrics)
	return nil
}

// AnswerMetrics answers with the metrics that write produces.
func AnswerMetrics(ctx *fasthttp.RequestCtx, write func(io.Writer)) {
	var samples bytes.Buffer
	write(&samples)
	open, kind := false, telemetry.TextType
	if bytes.Contains(ctx.Request.Header.Peek(fasthttp.HeaderAccept), []byte("application/openmetrics-text")) {
		open, kind = true, telemetry.OpenMetricsType
	}
	ctx.SetContentType(kind)
	ctx.Response.SetBodyRaw(telemetry.Describe(samples.Bytes(), open))
}
