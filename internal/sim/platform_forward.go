package sim

import (
	"context"
	"errors"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"k8s.io/streaming/pkg/httpstream"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/internal/sim/platform"
)

// forwardProtocol is the port-forward protocol that client-go uses.
const forwardProtocol = "portforward.k8s.io"

const (
	// maxGridRequest is the size of the largest request that a data grid or a gateway takes. Answers
	// have no limit.
	maxGridRequest = 4 << 20
	// maxRead is the largest request that the simulator's gRPC server reads. It exceeds maxGridRequest, so that an
	// oversized request is refused with the real data grid's error message.
	maxRead = 256 << 20
)

// forward is a port-forward to a data grid. It is tied to one process, and does not reach the new process after a
// restart.
type forward struct {
	pod    string
	grid   platform.Process
	caller callerCredentials
}

// serveForward serves a Kubernetes port-forward to a pod. Only three ports are open: those of the gateway, of a data
// grid, and of a guard (a sidecar in the data grid's pod). A data grid answers requests for objects, and method calls.
func serveForward(w http.ResponseWriter, r *http.Request) {
	s, pod := simOf(r), r.PathValue("name")
	x := newExchange(protocolKube, callKubeForward, "", r.Header.Get)
	x.call.Object = "pods/" + pod
	x.shown.verified = r.TLS != nil && len(r.TLS.VerifiedChains) > 0
	var grid platform.Process
	x.do = func(call *Call) (_ answer, err error) {
		if r.PathValue("namespace") != s.cfg.Name {
			return answer{}, &refusal{http.StatusForbidden, "Forbidden", "pods is forbidden: there are no rights in that namespace"}
		}
		if pod == platform.GatewayPod {
			return answer{}, nil
		}
		grid, err = s.platform.Process(pod)
		call.Unit = grid.Unit
		if refused := (*platform.Refusal)(nil); errors.As(err, &refused) {
			return answer{}, &refusal{refused.Status, refused.Reason, refused.Message}
		}
		return answer{}, err
	}
	if _, _, err := s.run(r.Context(), x); err != nil {
		kubeRefuse(w, asRefusal(err))
		return
	}
	if _, err := httpstream.Handshake(r, w, []string{forwardProtocol}); err != nil {
		return // it has already sent a response
	}
	conn := acceptForward(w, r)
	if conn == nil {
		return
	}
	defer conn.Close()
	switch {
	case pod == platform.GatewayPod:
		s.serveGateway(r.Context(), conn)
	case conn.port == strconv.Itoa(tunnel.GuardPort):
		s.serveGuard(lifeOf(r), grid, conn)
	default:
		s.serveGrid(r.Context(), forward{pod, grid, x.shown}, conn)
	}
}

// serveGrid responds like a data grid until the connection closes, the data grid ends or ctx is done.
func (s *Sim) serveGrid(ctx context.Context, f forward, conn net.Conn) {
	listener := tunnel.NewSingleConnListener(conn)
	server := grpc.NewServer(grpc.ForceServerCodec(bytesCodec{}), grpc.MaxRecvMsgSize(maxRead), grpc.UnknownServiceHandler(func(_ any, call grpc.ServerStream) error {
		var request []byte
		if err := call.RecvMsg(&request); err != nil {
			return err
		}
		method, _ := grpc.MethodFromServerStream(call)
		answer, err := s.answerGrid(call.Context(), f, method, request)
		if (errors.Is(err, errCut) || errors.Is(err, platform.ErrEnded)) && call.Context().Err() == nil {
			_ = listener.Close()
			<-call.Context().Done()
		}
		for i := 0; i < len(answer) && err == nil; i++ {
			err = call.SendMsg((*[]byte)(&answer[i]))
		}
		return err
	}))
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(listener) }) // it returns when the listener closes
	select {
	case <-listener.Closed:
	case <-f.grid.Ended:
	case <-ctx.Done(): // an HTTP server that stops does not close a connection that was upgraded
	}
	server.Stop()
	serving.Wait()
}

// answerGrid returns the messages with which a data grid answers a call.
func (s *Sim) answerGrid(ctx context.Context, f forward, method string, request []byte) ([]message, error) {
	if len(request) > maxGridRequest {
		return nil, status.Errorf(codes.OutOfRange, "Error, decoded message length too large: found %d bytes, the limit is: %d bytes", len(request), maxGridRequest)
	}
	switch name := strings.TrimPrefix(method, "/oprc.DataService/"); {
	case objectCalls[name] != nil:
		if err := s.beforeObjects(ctx, f.grid.Unit, name); err != nil {
			return nil, err
		}
		return serveObjects(f.grid, objectCalls[name], request)
	case name == "Stats":
		if s.faults.get().SlowStats {
			<-ctx.Done()
		}
		return gridStats(f.grid)
	case name == "Capabilities":
		reports, err := f.grid.HasEventPipeline()
		return []message{message{}.optional(4, protowire.EncodeBool(reports))}, err
	case method == "/oprc.OprcFunction/InvokeFn", method == "/oprc.OprcFunction/InvokeObj":
		return s.serveCall(ctx, f, request)
	}
	return nil, status.Error(codes.Unimplemented, "the simulated data grid does not do this")
}
