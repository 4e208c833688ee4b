package classes

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Invoke runs a method of a deployment. This node calls the data grid itself, without involving the leader, and never
// retries the call.
func (h *Handlers) Invoke(rq web.Request) error {
	call, err := readCall(rq)
	if err != nil {
		return err
	}
	ctx := rq.TimeoutContext(model.MaxCallTime)
	defer ctx.Release()
	g, leave, err := h.findGrid(ctx, rq, call.Cluster)
	rq.Ctx.Response.Header.DelBytes(web.HeaderIndex) // the audit log would take it for the index of a change
	if err != nil {
		return err
	}
	defer leave()
	rq.SetAuditCluster(g.Unit.Cluster)
	collection := g.Collections[0]
	if err := plans.CheckCollections(rq, &g.Deployment, collection.Name); err != nil {
		return err
	}
	if err := validateCall(rq, &g, collection, &call); err != nil {
		return err
	}
	if err := keepFromResending(rq); err != nil {
		return err
	}
	result, err := rq.Node.Kubernetes.Invoke(ctx, g.RunningGrid, collection.Name, call)
	if err != nil {
		return g.ExplainNotReady(err)
	}
	answerPayload(rq, result)
	return nil
}

// keepFromResending sends a browser "100 Continue", so that the browser does not repeat the call. If a connection ends
// before the first byte of a response, a browser sends even a POST again, and a page can't prevent that. A proxy gets
// no interim response: it sends its own response if this node dies, and some proxies mistake an interim response for
// the final one.
func keepFromResending(rq web.Request) error {
	h := &rq.Ctx.Request.Header
	has := func(name string) bool { return len(h.Peek(name)) > 0 }
	if !has(fasthttp.HeaderOrigin) || !h.IsHTTP11() || slices.ContainsFunc([]string{"X-Forwarded-For", "X-Real-Ip", "Forwarded", "Via"}, has) {
		return nil
	}
	conn := rq.Ctx.Conn()
	err := conn.SetWriteDeadline(time.Now().Add(rq.Node.Config.WriteTimeout))
	if err == nil {
		_, err = conn.Write([]byte("HTTP/1.1 100 Continue\r\n\r\n"))
	}
	if err != nil {
		return &model.Error{Code: model.CodeUnavailable, Message: "the connection ended before the method was called", Err: err}
	}
	return nil
}

// readCall reads a method call from the request, and notes it for the audit log. The payload is the request body,
// whatever its content type.
func readCall(rq web.Request) (call model.Call, err error) {
	key, err := rq.PathParam("key")
	if err != nil {
		return call, err
	}
	if call.Method, err = rq.PathParam("method"); err != nil {
		return call, err
	}
	if err := rq.RefuseEmpty("object", "cluster"); err != nil {
		return call, err
	}
	if id, given, _ := rq.Query("object"); given { // RefuseEmpty has returned the error
		if call.Object, err = model.ObjectID(id); err != nil {
			return call, web.InvalidField("object", "%v", err)
		}
	}
	rq.SetAuditName(strings.TrimSpace(key + " " + call.Method + " " + call.Object))
	if call.Cluster, err = rq.QueryName("cluster"); err != nil {
		return call, err
	}
	partition, _, err := rq.QueryCount("partition")
	if err != nil {
		return call, err
	}
	call.Partition, call.Payload = uint32(partition), rq.Ctx.Request.Body()
	if len(call.Payload) > model.MaxCallBytes {
		return call, model.Errorf(model.CodeTooLarge, "the payload exceeds %d bytes; send larger ones to the platform's gateway", model.MaxCallBytes)
	}
	return call, rq.CheckSpelling()
}

// validateCall checks a call against the methods and partitions of the data grid. The data grid itself would misreport
// an unknown method as a module that is not loaded.
func validateCall(rq web.Request, g *grids.Grid, c model.GridCollection, call *model.Call) error {
	if _, known := c.Methods[call.Method]; !known {
		return model.Errorf(model.CodeNotFound, "the class that runs has no method %q; it has %s", call.Method, cmp.Or(strings.Join(methodsOf(rq, g, c), ", "), "none"))
	}
	if err := c.Fit(call); err != nil {
		return err
	}
	return checkPartition(g, c, call.Partition)
}

// methodsOf returns the names of a data grid's methods. The CRM adds a stateless route for each function, which the
// data grid also lists as a method. These routes are left out if the class declares its methods with function bindings.
func methodsOf(rq web.Request, g *grids.Grid, c model.GridCollection) []string {
	var revision model.Revision
	// The error can be ignored: without the revision, the CRM's extra routes just stay in the list.
	_, _ = rq.ViewWithoutHeaders(storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) (err error) {
		revision, _, err = storage.DecodeRevision(r, g.Deployment.Key, g.Unit.Revision)
		return err
	})
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.Methods)), func(name string) bool {
		return c.Methods[name].Stateless && len(revision.Bindings) > 0 && !slices.Contains(revision.Bindings, name)
	})
}

// SandboxCSP is the Content-Security-Policy for responses with user-supplied content. It keeps a browser from running
// that content as a page of our origin.
const SandboxCSP = "default-src 'none'; sandbox"

// answerPayload responds with the payload of a method, unchanged. It comes from our origin, so a
// browser must never show it as a page.
func answerPayload(rq web.Request, result model.CallResult) {
	h := &rq.Ctx.Response.Header
	h.Set(model.HeaderCallStatus, string(result.Status))
	h.Set(fasthttp.HeaderContentSecurityPolicy, SandboxCSP)
	h.SetContentType("application/octet-stream")
	if json.Valid(result.Payload) {
		h.SetContentType(web.ContentTypeJSON)
	}
	if result.Status != model.CallOkay {
		h.SetStatusCode(fasthttp.StatusUnprocessableEntity)
	}
	rq.Ctx.Response.SetBodyRaw(result.Payload)
}
