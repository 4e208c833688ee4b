package httpapi

import (
	"bytes"
	"context"
	"io"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/observe/telemetry"
)

const serviceName = "oprc-pm"

// healthAnswer is the health object that existing clients and charts know.
type healthAnswer struct {
	Status    string        `json:"status"`
	Service   string        `json:"service"`
	Version   string        `json:"version"`
	Timestamp string        `json:"timestamp"`
	Storage   storageHealth `json:"storage"`
	// Node is the node that responded. The legacy package manager has no such field.
	Node string `json:"node"`
}

type storageHealth struct {
	Status  string `json:"status"`
	Message string `json:"message,omitempty"`
	// Details describes the external system behind the store, if there is one.
	Details any `json:"details,omitempty"`
}

// detailed is a store that has Details for the health response. Details must not block.
type detailed interface{ Details() any }

// handleHealth reports whether this node can serve: a leader is known and the node has caught up.
// It ignores the state of the CRMs.
func (s *Server) handleHealth(rq request) error {
	st := s.deps.Store.Status()
	answer := healthAnswer{
		Status: "healthy", Service: serviceName, Version: s.deps.Version, Node: s.deps.NodeName,
		Timestamp: time.Now().UTC().Format(time.RFC3339Nano), Storage: storageHealth{Status: "ok"},
	}
	code := fasthttp.StatusOK
	if !st.Ready {
		code = fasthttp.StatusServiceUnavailable
		answer.Status = "unhealthy"
		answer.Storage = storageHealth{Status: "error", Message: orElse(st.Reason, "not ready")}
	}
	if d, ok := s.deps.Store.(detailed); ok {
		answer.Storage.Details = d.Details()
	}
	return rq.answerProbe(code, answer)
}

// handleLivez reports that the process is responsive. It fails only for reasons that a restart
// would fix.
func (s *Server) handleLivez(rq request) error {
	return rq.answerProbe(fasthttp.StatusOK, alive(s.deps.NodeName))
}

type liveAnswer struct {
	Status string `json:"status"`
	Node   string `json:"node"`
}

func alive(node string) liveAnswer { return liveAnswer{"alive", node} }

type readyAnswer struct {
	Ready        bool   `json:"ready"`
	Reason       string `json:"reason,omitempty"`
	Node         string `json:"node"`
	Role         string `json:"role"`
	AppliedIndex uint64 `json:"applied_index"`
}

func (a readyAnswer) status() int {
	if a.Ready {
		return fasthttp.StatusOK
	}
	return fasthttp.StatusServiceUnavailable
}

// handleReadyz reports whether the node should get requests.
func (s *Server) handleReadyz(rq request) error {
	answer := s.readiness(rq.ctx)
	return rq.answerProbe(answer.status(), answer)
}

func (s *Server) readiness(ctx context.Context) readyAnswer {
	st := s.deps.Store.Status()
	answer := readyAnswer{Ready: st.Ready, Node: s.deps.NodeName, Role: string(st.Role), AppliedIndex: st.AppliedIndex}
	switch {
	case s.draining.Load():
		answer.Ready, answer.Reason = false, "draining: this node is shutting down"
	case !st.Ready:
		answer.Reason = orElse(st.Reason, "the store is not ready")
	case s.deps.NotReady != nil:
		answer.Reason = s.deps.NotReady(ctx)
		answer.Ready = answer.Reason == ""
	}
	return answer
}

// answerProbe responds to a probe, and forbids caching.
func (rq request) answerProbe(code int, v any) error {
	if err := rq.answerValue(v); err != nil {
		return err
	}
	rq.ctx.Response.Header.Set(fasthttp.HeaderCacheControl, "no-store")
	if code == fasthttp.StatusServiceUnavailable {
		rq.ctx.Response.Header.Set(fasthttp.HeaderRetryAfter, retryAfterSeconds)
	}
	rq.ctx.SetStatusCode(code)
	return nil
}

// handleMetrics writes the metrics of the process as Prometheus text, or as OpenMetrics if the
// client asks for it.
func (s *Server) handleMetrics(rq request) error {
	answerMetrics(rq.ctx, s.deps.WriteMetrics)
	return nil
}

func answerMetrics(ctx *fasthttp.RequestCtx, write func(io.Writer)) {
	var samples bytes.Buffer
	write(&samples)
	open, kind := false, telemetry.TextType
	if bytes.Contains(ctx.Request.Header.Peek(fasthttp.HeaderAccept), []byte("application/openmetrics-text")) {
		open, kind = true, telemetry.OpenMetricsType
	}
	ctx.SetContentType(kind)
	ctx.Response.SetBodyRaw(telemetry.Describe(samples.Bytes(), open))
}

func orElse(text, otherwise string) string {
	if text == "" {
		return otherwise
	}
	return text
}
