package crm

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/auth/secretfile"
	"github.com/oprc/oprc-pm/model"
)

// HTTPClient implements the HTTP contract of a CRM. It starts no goroutines and takes no locks of
// its own. Close it when it is no longer needed.
type HTTPClient struct {
	caller
	cfg  ClusterConfig
	base string
	// trust supplies the current TLS configuration. It is nil for http://.
	trust   *secretfile.TLS
	session atomic.Pointer[httpSession]
}

// httpSession holds the connections that use one version of the TLS certificates and keys. When those change, a new
// session starts, and the old one ends after its last call.
type httpSession struct {
	tls       *secretfile.TLSState
	transport *http.Transport
	client    *http.Client
}

var _ Client = (*HTTPClient)(nil)

// NewHTTPClient creates the client of one cluster. It does no I/O. logger may be nil.
func NewHTTPClient(cfg ClusterConfig, set *metrics.Set, logger *slog.Logger) (*HTTPClient, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("configure cluster %q: %w", cfg.Name, err)
	}
	base, err := parseBaseURL(cfg.BaseURL)
	if err != nil {
		return nil, err
	}
	logger = cmp.Or(logger, slog.New(slog.DiscardHandler))
	c := &HTTPClient{
		caller: newCaller(cfg, set), cfg: cfg,
		base: strings.TrimRight(base.String(), "/"),
	}
	if base.Scheme == "https" {
		c.trust = newTrust(cfg, base.Hostname(), logger.With("cluster", cfg.Name))
	}
	return c, nil
}

// Close drops idle connections. Calls in flight continue.
func (c *HTTPClient) Close() {
	if session := c.session.Load(); session != nil {
		session.transport.CloseIdleConnections()
	}
}

// Health implements Client.
func (c *HTTPClient) Health(ctx context.Context) (model.ClusterHealth, error) {
	var health model.ClusterHealth
	err := c.read(ctx, &request{call: CallHealth, method: http.MethodGet, path: "/api/v1/health"}, &health)
	return health, err
}

// Deploy implements Client.
func (c *HTTPClient) Deploy(ctx context.Context, from Origin, unit model.DeploymentUnit) (model.CRMResponse, error) {
	return c.put(ctx, CallDeploy, from, unit)
}

// Change implements Client, for CRMs that advertise support for it in their health.
func (c *HTTPClient) Change(ctx context.Context, from Origin, unit model.DeploymentUnit) error {
	_, err := c.put(ctx, CallChange, from, unit)
	return err
}

func (c *HTTPClient) put(ctx context.Context, call string, from Origin, unit model.DeploymentUnit) (model.CRMResponse, error) {
	from.Deployment = cmp.Or(from.Deployment, unit.DeploymentKey)
	if unit.HasSecrets() { // the CRM would ignore them, and run the functions without
		return model.CRMResponse{}, c.notSent(call, ClassTerminal, "secrets need access to the cluster's Kubernetes", nil)
	}
	body, err := json.Marshal(unit)
	if err != nil {
		return model.CRMResponse{}, c.notSent(call, ClassTerminal, "unit cannot be encoded", err)
	}
	req := &request{
		call: call, method: http.MethodPost, path: "/api/v1/deployments",
		body: body, from: from,
	}
	var response model.CRMResponse
	if err := c.send(ctx, req, &response); err != nil {
		return model.CRMResponse{}, err
	}
	if response.ID != "" && !usableID(response.ID) {
		return model.CRMResponse{}, c.fail(call, ClassRetryable, reasonGaveBadID, nil)
	}
	return response, nil
}

// Status implements Client.
func (c *HTTPClient) Status(ctx context.Context, from Origin, id string) (model.CRMStatus, error) {
	var status model.CRMStatus
	path, err := c.unitPath(CallStatus, "/api/v1/deployments/", id)
	if err == nil {
		err = c.send(ctx, &request{call: CallStatus, method: http.MethodGet, path: path, from: from}, &status)
	}
	return status, err
}

// Record implements Client.
func (c *HTTPClient) Record(ctx context.Context, from Origin, id string) (model.DeploymentRecord, error) {
	var record model.DeploymentRecord
	path, err := c.unitPath(CallRecord, "/api/v1/deployment-records/", id)
	if err == nil {
		err = c.read(ctx, &request{call: CallRecord, method: http.MethodGet, path: path, from: from}, &record)
	}
	return record, err
}

// Records implements Client.
func (c *HTTPClient) Records(ctx context.Context, from Origin, filter RecordFilter) ([]model.DeploymentRecord, error) {
	return listRecords(filter, maxRecords, func(page RecordFilter) ([]model.DeploymentRecord, error) {
		path := "/api/v1/deployment-records"
		if query := page.query(); len(query) > 0 {
			path += "?" + query.Encode()
		}
		var records []model.DeploymentRecord
		err := c.read(ctx, &request{call: CallRecords, method: http.MethodGet, path: path, from: from}, &records)
		return records, err
	})
}

// Delete implements Client.
func (c *HTTPClient) Delete(ctx context.Context, from Origin, id string) error {
	path, err := c.unitPath(CallDelete, "/api/v1/deployments/", id)
	if err != nil {
		return err
	}
	err = c.send(ctx, &request{call: CallDelete, method: http.MethodDelete, path: path, from: from}, nil)
	if ClassOf(err) == ClassNotFound {
		return nil
	}
	return err
}

// Topology implements Client. It always fails with ClassNotSupported, because the HTTP contract has no such call.
func (c *HTTPClient) Topology(context.Context) (model.TopologySnapshot, error) {
	return model.TopologySnapshot{}, c.notSent(CallTopology, ClassNotSupported, "an HTTP CRM does not report a topology", nil)
}

func (f RecordFilter) query() url.Values {
	query := url.Values{}
	for _, parameter := range []struct{ name, value string }{
		{"package", f.Package}, {"class", f.Class}, {"env", f.Environment}, {"status", f.Status},
	} {
		if parameter.value != "" {
			query.Set(parameter.name, parameter.value)
		}
	}
	if f.Limit > 0 {
		query.Set("limit", strconv.Itoa(f.Limit))
	}
	if f.Offset > 0 {
		query.Set("offset", strconv.Itoa(f.Offset))
	}
	return query
}

// unitPath appends a unit's id to a URL path. An id may come from a CRM, so it is validated and escaped to form exactly
// one path segment.
func (c *HTTPClient) unitPath(call, prefix, id string) (string, error) {
	if !usableID(id) {
		return "", c.notSent(call, ClassTerminal, reasonBadID, nil)
	}
	return prefix + url.PathEscape(id), nil
}

// request is one call, before it is sent.
type request struct {
	call, method, path string
	body               []byte
	from               Origin
}

// read sends a call that may be retried.
func (c *HTTPClient) read(ctx context.Context, req *request, into any) error {
	return c.caller.read(ctx, req.call, req.from, func(ctx context.Context) error { return c.exchange(ctx, req, into) })
}

// send sends a call once.
func (c *HTTPClient) send(ctx context.Context, req *request, into any) error {
	return c.caller.once(ctx, req.call, req.from, func(ctx context.Context) error { return c.exchange(ctx, req, into) })
}

// exchange performs one attempt of a call. It decodes a successful response into the value into, unless that value is
// nil.
func (c *HTTPClient) exchange(ctx context.Context, req *request, into any) error {
	session, err := c.currentSession()
	if err != nil {
		return c.notSent(req.call, ClassTerminal, tlsReason(err), err)
	}
	httpReq, err := c.newRequest(ctx, req)
	if err != nil {
		return err
	}
	response, err := session.client.Do(httpReq)
	if errors.Is(err, errHTTP2) {
		return c.speaksGRPC(req.call, err)
	}
	if err != nil {
		return c.transportError(req.call, err)
	}
	defer response.Body.Close()
	if isGRPC(response.Header) {
		return c.speaksGRPC(req.call, nil)
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, c.cfg.MaxResponseBytes+1))
	if err != nil {
		return c.transportError(req.call, err)
	}
	return withCRMTerm(c.decodeResponse(req.call, response.StatusCode, body, into), response.Header.Get(headerTerm))
}

// currentSession returns the session for the current TLS material.
func (c *HTTPClient) currentSession() (*httpSession, error) {
	var state *secretfile.TLSState
	if c.trust != nil {
		var err error
		if state, err = c.trust.State(); err != nil {
			return nil, err
		}
	}
	current := c.session.Load()
	if current != nil && current.tls == state {
		return current, nil
	}
	fresh := c.newSession(state)
	if !c.session.CompareAndSwap(current, fresh) {
		return c.session.Load(), nil // another goroutine was faster
	}
	if current != nil {
		current.transport.CloseIdleConnections()
	}
	return fresh, nil
}

func (c *HTTPClient) newSession(state *secretfile.TLSState) *httpSession {
	session := &httpSession{tls: state}
	if state != nil {
		session.transport = newTransport(c.cfg, state.Config.Clone())
	} else {
		session.transport = newTransport(c.cfg, nil)
	}
	session.client = &http.Client{
		Transport: session.transport,
		// Never follow redirects, because a CRM could use them to make this node call any address that it can reach.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return session
}

func (c *HTTPClient) newRequest(ctx context.Context, req *request) (*http.Request, error) {
	var body io.Reader
	if req.body != nil {
		body = bytes.NewReader(req.body)
	}
	httpReq, err := http.NewRequestWithContext(ctx, req.method, c.base+req.path, body)
	if err != nil {
		return nil, c.notSent(req.call, ClassTerminal, "request cannot be built", err)
	}
	authorization, err := c.credentials.authorization()
	if err != nil {
		return nil, c.notSent(req.call, ClassTerminal, credentialsReason(err), err)
	}
	headers := httpReq.Header
	headers.Set("Accept", "application/json")
	headers.Set("User-Agent", userAgent)
	if req.body != nil {
		headers.Set("Content-Type", "application/json")
	}
	for _, h := range req.from.headers() {
		// Bypass Header.Set, so that the name stays in lower case. If net/http sees the canonical spelling
		// Idempotency-Key, it silently resends the request when a connection breaks. Only the dispatcher (the leader's
		// reconcile loop) may resend, because it must know that the first request may still arrive.
		headers[h.name] = []string{h.value}
	}
	if authorization != "" {
		headers.Set(headerAuthorization, authorization)
	}
	return httpReq, nil
}
