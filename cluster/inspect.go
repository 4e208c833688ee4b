package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime/debug"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Inspection data about a node is too large and too slow for the shared connections, where it would
// block other calls. So each inspection has its own connection, with one request frame and one
// response frame. This package does not interpret the request (Deps.Inspect).

const (
	maxQuestionBytes   = 64 << 10
	maxInspectionBytes = 64 << 20
	// inspectPatience is the timeout of one inspection.
	inspectPatience = 5 * time.Minute
)

// Inspect sends an inspection request to the server with this id or name, and returns the response.
func (n *Node) Inspect(ctx context.Context, ref string, question []byte) ([]byte, error) {
	id, err := n.Resolve(ref)
	if err != nil {
		return nil, err
	}
	if id == n.id.serverID {
		return n.inspect(ctx, question)
	}
	addr := n.peerAddr(id)
	if addr == "" {
		return nil, model.Errorf(model.CodeUnavailable, "no address is known of %s", n.labelOf(id))
	}
	c, err := n.mux.dial(ctx, protocolInspect, id, addr)
	if err != nil {
		return nil, unavailable(err, "%s does not answer: %v", n.labelOf(id), err)
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	_, err = c.Write(appendFrame(nil, frame{payload: question}))
	var f frame
	if err == nil {
		f, err = readFrame(c, maxInspectionBytes)
	}
	switch {
	case ctx.Err() != nil:
		return nil, unavailable(context.Cause(ctx), "%s did not answer in time", n.labelOf(id))
	case err != nil:
		return nil, unavailable(err, "%s broke off: %v", n.labelOf(id), err)
	case f.kind == frameError:
		return nil, decodeAdminAnswer(f.payload)
	}
	return f.payload, nil
}

// serveInspect serves one inspection. It is canceled if the caller disconnects.
func (n *Node) serveInspect(c net.Conn, peer string) {
	defer c.Close()
	c.SetReadDeadline(time.Now().Add(n.cfg.IOTimeout))
	question, err := readFrame(c, maxQuestionBytes)
	if err != nil {
		return
	}
	c.SetReadDeadline(time.Time{})
	ctx, cancel := context.WithTimeout(n.mux.ctx, inspectPatience)
	defer cancel()
	n.mux.wg.Go(func() { // ends with the connection
		_, _ = io.Copy(io.Discard, c)
		cancel()
	})
	out := frame{kind: frameOK}
	if out.payload, err = n.inspect(ctx, question.payload); err != nil {
		out.kind, out.payload = frameError, encodeFailure(err)
	}
	if ctx.Err() != nil {
		return
	}
	c.SetWriteDeadline(time.Now().Add(inspectPatience))
	if _, err := c.Write(appendFrame(nil, out)); err != nil {
		n.logger.Debug("inspection response was not delivered", "peer", peer, "err", err)
	}
}

// inspect runs an inspection of this node. A panic in the handler fails only this inspection.
func (n *Node) inspect(ctx context.Context, question []byte) (answer []byte, err error) {
	defer func() {
		if fault := recover(); fault != nil {
			n.logger.Error("inspection of this node panicked", "panic", fmt.Sprint(fault), "stack", string(debug.Stack()))
			answer, err = nil, model.Errorf(model.CodeInternal, "the node panicked; see its log for the stack trace")
		}
	}()
	if n.inspected == nil {
		return nil, model.Errorf(model.CodeFailedPrecondition, "this node does not support inspection")
	}
	answer, err = n.inspected(ctx, question)
	if err == nil && len(answer) > maxInspectionBytes {
		err = model.Errorf(model.CodeTooLarge, "the answer has %d bytes, more than %d", len(answer), maxInspectionBytes)
	}
	return answer, err
}

// encodeFailure encodes an error for decodeAdminAnswer.
func encodeFailure(err error) []byte {
	if !errors.As(err, new(*model.Error)) {
		err = model.Errorf(model.CodeInternal, "%v", err)
	}
	b, _ := encodeAdminAnswer(err) // two strings cannot fail to encode
	return b
}
