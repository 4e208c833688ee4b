package kube

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"sync/atomic"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/model"
)

// DialGuard connects to the guard (our sidecar) in a data grid's pod, and returns the connection and the guard's status
// report. If the report has ServesObjects, the connection then speaks the protocol of package guarded. The caller must
// close the connection.
func DialGuard(ctx context.Context, n *Namespace, pod string) (net.Conn, tunnel.GuardReport, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return greetGuard(ctx, n, pod, tunnel.AskObjects)
}

// greetGuard connects to the guard in a pod, sends the one-byte request question, and reads the guard's report.
func greetGuard(ctx context.Context, n *Namespace, pod string, question byte) (_ net.Conn, r tunnel.GuardReport, _ error) {
	conn, err := n.dialPod(ctx, pod, tunnel.GuardPort)
	if err != nil {
		return nil, r, err
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	var line []byte
	if _, err = conn.Write([]byte{question}); err == nil {
		line, err = bufio.NewReaderSize(conn, maxGuardReport).ReadSlice('\n') // the guard then waits for us
	}
	if err == nil {
		err = json.Unmarshal(line, &r)
	}
	if err != nil {
		_ = conn.Close()
		return nil, r, n.failed("create", forwards, err)
	}
	return conn, boundedReport(r), nil
}

// OpenLocalShard is like Namespace.OpenShard, but is called inside a guard, which reaches its data grid on the pod's
// loopback address.
func OpenLocalShard(ctx context.Context, port int64, of Shard) (*OpenedShard, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", fmt.Sprint("127.0.0.1:", port))
	if err != nil {
		return nil, &model.Error{Code: model.CodeClusterUnavailable, Message: "the data grid does not answer", Err: err}
	}
	l, err := newLink(conn, new(atomic.Pointer[Error]), model.RunningGrid{Pod: "localhost"})
	if err != nil {
		return nil, err
	}
	if err := l.probe(ctx, of); err != nil {
		l.close()
		return nil, err
	}
	return &OpenedShard{of: of, link: l, listings: &listings{}, release: l.close}, nil
}
