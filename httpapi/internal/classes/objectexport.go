package classes

import (
	"bufio"
	"cmp"
	"context"
	"io"
	"net"
	"net/http/httputil"
	"slices"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/conns"
	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/watch"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/internal/observe/audit"
	"github.com/oprc/oprc-pm/model"
)

// The handler of an export writes directly to the connection, and returns only when the export has ended. So the audit
// log, the metrics and the trace record the export's real outcome, such as one of these errors, although the client got
// status 200 long before.

var (
	errExportUnread   = model.Errorf(web.CodeRequestTimeout, "the client has stopped reading the export")
	errExportShutdown = model.Errorf(model.CodeUnavailable, "this node is shutting down; export again")
)

// clusterChoice reads the query parameter "cluster", and notes the cluster for the audit log.
func clusterChoice(rq web.Request) (string, error) {
	if err := rq.RefuseEmpty("cluster"); err != nil {
		return "", err
	}
	cluster, err := rq.QueryName("cluster")
	rq.SetAuditCluster(cluster)
	return cluster, err
}

// ExportObjects streams all objects of a deployment, or those whose id has the requested prefix.
func (h *Handlers) ExportObjects(rq web.Request) error {
	cluster, err := clusterChoice(rq)
	prefix, badPrefix := idPrefix(rq)
	if err := cmp.Or(err, rq.RefuseEmpty("prefix"), badPrefix, rq.CheckSpelling()); err != nil {
		return err
	}
	ctx, cancel := untilShutdown(rq)
	defer cancel(nil)
	m, err := h.findGrids(ctx, rq, &h.transferSlots, cluster, false)
	if err != nil {
		return err
	}
	defer m.Close()
	if err := plans.CheckCollections(rq, &m.Deployment, grids.CollectionNames(m.Collections)...); err != nil {
		return err
	}
	shards, err := m.OpenAll(ctx, grids.ShardsOf(m.Collections, nil))
	if err != nil {
		return m.ExplainError(ctx, err)
	}
	if warning := m.OmittedClustersWarning(); warning != "" {
		rq.Warn(warning)
	}
	body := startExport(rq, m.LargePermit, cancel)
	file := objects.NewPrefixWriter(body, m.Deployment.Key, grids.CollectionNames(m.Collections), prefix)
	allowed := rq.Authorization()
	if err = m.WriteExport(ctx, shards, file, func() error { return rq.AuthorizeForDeployment(ctx, &allowed, &m.Deployment) }); err == nil {
		err = file.Finish()
	} else {
		err = m.ExplainError(ctx, err)
		_ = file.Fail(forClient(rq, err)) // the client may be gone
	}
	rq.SetAuditObjectCount(file.Count())
	body.finish(err == nil)
	return err
}

// untilShutdown returns a context without a deadline, which is canceled when the node shuts down.
func untilShutdown(rq web.Request) (context.Context, context.CancelCauseFunc) {
	ctx, cancel := context.WithCancelCause(rq.Node.Base)
	stop := context.AfterFunc(rq.Node.Closing, func() { cancel(errExportShutdown) })
	return ctx, func(cause error) { stop(); cancel(cause) }
}

// forClient returns the form of an error that may be shown in the last line of a streamed response. It hides the
// details of internal errors.
func forClient(rq web.Request, err error) error {
	told := web.AsModelError(err)
	if told.Code == model.CodeInternal {
		return model.Errorf(told.Code, "internal error; the log of node %s has the cause under the request id %s", rq.Node.NodeName, rq.ID())
	}
	return model.Errorf(told.Code, "%s", told.Message)
}

// exportBody writes the response body of an export. Each chunk has its own write deadline, so only a client that stalls
// is dropped.
type exportBody struct {
	conn         net.Conn
	writeTimeout time.Duration
	slot         *grids.LargeObjectPermit
	out          *bufio.Writer
	// chunks is nil for HTTP/1.0, where the body ends with the connection.
	chunks   io.WriteCloser
	watching sync.WaitGroup
}

// startExport hijacks the connection, and starts the response. It calls gone if the client closes the connection. The
// caller must call finish on the result.
func startExport(rq web.Request, turn *grids.LargeObjectPermit, gone context.CancelCauseFunc) *exportBody {
	if rq.Node.Audit != nil && !rq.Node.Audit.RequiresIntent() {
		rq.Node.Audit.Append(rq.AuditRecord(rq.Route, audit.Intent)) // the node may die before the end
	}
	b := &exportBody{conn: rq.Ctx.Conn(), writeTimeout: rq.Node.Config.WriteTimeout, slot: turn}
	b.out = bufio.NewWriterSize(b.conn, watch.FlushBytes)
	web.Hijack(rq.Ctx, func(net.Conn) {}) // the handler writes the answer
	conns.LimitSendBuffer(b.conn)

	keepPrivate(rq, model.ContentTypeObjects)
	rq.WarnUnknown("query parameter", rq.UnknownParameters(), func(name string) string { return model.Suggestion(name, rq.KnownParameters.Names) })
	h := &rq.Ctx.Response.Header
	h.Set(fasthttp.HeaderContentDisposition, "attachment")
	h.Set("X-Accel-Buffering", "no")
	h.SetConnectionClose()
	if rq.Ctx.Request.Header.IsHTTP11() {
		h.SetContentLength(-1)
		b.chunks = httputil.NewChunkedWriter(b.out)
	} else {
		h.SetContentLength(web.ContentLengthUntilClose)
	}
	_, _ = b.out.Write(h.Header()) // Flush returns the error

	// A client sends nothing after its request, so the end of its input means that it has gone.
	b.conn.SetReadDeadline(time.Time{})
	b.watching.Go(func() {
		_, _ = io.CopyN(io.Discard, b.conn, watch.FlushBytes)
		gone(errExportUnread)
	})
	return b
}

// Write implements io.Writer.
func (b *exportBody) Write(p []byte) (int, error) {
	var to io.Writer = b.out
	if b.chunks != nil {
		to = b.chunks
	}
	for piece := range slices.Chunk(p, watch.FlushBytes) {
		b.conn.SetWriteDeadline(b.slot.Deadline(b.writeTimeout))
		if _, err := to.Write(piece); err != nil || b.out.Flush() != nil {
			return 0, errExportUnread
		}
	}
	return len(p), nil
}

// finish ends the response body. If whole is false, the body is cut off without its proper end, so that curl and
// proxies also notice the failure.
func (b *exportBody) finish(whole bool) {
	switch {
	case whole && b.chunks != nil:
		// Errors can be ignored. Either the client has received the last line, with the number of objects, or it
		// notices that the line is missing.
		_ = b.chunks.Close()
		_, _ = b.out.WriteString("\r\n")
		_ = b.out.Flush()
	case !whole && b.chunks == nil:
		conns.ResetOnClose(b.conn)
	}
	b.conn.SetReadDeadline(time.Unix(1, 0))
	b.watching.Wait()
}
