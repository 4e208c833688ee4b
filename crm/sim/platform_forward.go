package sim

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"k8s.io/streaming/pkg/httpstream"
	"k8s.io/streaming/pkg/httpstream/spdy"

	"github.com/oprc/oprc-pm/crm/sim/platform"
)

// forwardProtocol is the port-forward protocol that client-go uses.
const forwardProtocol = "portforward.k8s.io"

// serveForward forwards the port of a pod. Only the gRPC port of a data grid is open; it answers
// queries about objects, and calls.
func serveForward(w http.ResponseWriter, r *http.Request) {
	s, pod := simOf(r), r.PathValue("name")
	x := newExchange(protocolKube, callKubeForward, "", r.Header.Get)
	x.call.Object = "pods/" + pod
	x.shown.verified = r.TLS != nil && len(r.TLS.VerifiedChains) > 0
	x.do = func(call *Call) (answer, error) {
		if r.PathValue("namespace") != s.cfg.Name {
			return answer{}, &refusal{http.StatusForbidden, "Forbidden", "pods is forbidden: there are no rights in that namespace"}
		}
		unit, err := s.platform.GridOf(pod)
		call.Unit = unit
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
	ports := make(chan httpstream.Stream, 1)
	conn := spdy.NewResponseUpgrader().UpgradeResponse(w, r, func(stream httpstream.Stream, _ <-chan struct{}) error {
		if stream.Headers().Get("streamType") == "data" {
			ports <- stream
		}
		return nil
	})
	if conn == nil {
		return // it has already sent a response
	}
	defer conn.Close()
	select {
	case stream := <-ports:
		s.serveGrid(pod, x.shown, stream)
	case <-conn.CloseChan():
	}
}

// serveGrid responds like a data grid until the stream closes.
func (s *Sim) serveGrid(pod string, caller shown, stream httpstream.Stream) {
	cluster, listener := s.platform, newOneConn(stream)
	server := grpc.NewServer(grpc.ForceServerCodec(bytesCodec{}), grpc.UnknownServiceHandler(func(_ any, call grpc.ServerStream) error {
		var request []byte
		if err := call.RecvMsg(&request); err != nil {
			return err
		}
		switch method, _ := grpc.MethodFromServerStream(call); method {
		case "/oprc.DataService/Stats":
			if s.faults.get().SlowStats {
				<-call.Context().Done()
			}
			stats := gridStats(cluster.Shards(pod))
			return call.SendMsg(&stats)
		case "/oprc.DataService/GetValue":
			return getValue(cluster, pod, request, call)
		case "/oprc.DataService/Capabilities":
			answer := protowire.AppendVarint(protowire.AppendTag(nil, 4, protowire.VarintType), protowire.EncodeBool(cluster.ReportsPipeline(pod)))
			return call.SendMsg(&answer)
		case "/oprc.DataService/ListObjects":
			return listObjects(cluster, pod, request, call)
		case "/oprc.OprcFunction/InvokeFn", "/oprc.OprcFunction/InvokeObj":
			err := s.serveCall(pod, caller, request, call)
			if errors.Is(err, errCut) && call.Context().Err() == nil {
				_ = listener.Close()
				<-call.Context().Done()
			}
			return err
		}
		return status.Error(codes.Unimplemented, "the simulated data grid does not do this")
	}))
	_ = server.Serve(listener) // it returns when the listener closes
	server.Stop()
}

// gridStats encodes a data grid's response about its shards.
func gridStats(shards []platform.ShardCount) []byte {
	var answer []byte
	for _, s := range shards {
		var shard []byte
		shard = protowire.AppendString(protowire.AppendTag(shard, 1, protowire.BytesType), s.Collection)
		shard = protowire.AppendVarint(protowire.AppendTag(shard, 2, protowire.VarintType), uint64(s.Partition))
		shard = protowire.AppendVarint(protowire.AppendTag(shard, 3, protowire.VarintType), s.Shard)
		shard = protowire.AppendVarint(protowire.AppendTag(shard, 4, protowire.VarintType), uint64(s.Count))
		answer = protowire.AppendBytes(protowire.AppendTag(answer, 1, protowire.BytesType), shard)
	}
	return answer
}

// listObjects sends a page of a shard's objects.
func listObjects(cluster *platform.Cluster, pod string, request []byte, call grpc.ServerStream) error {
	var collection, prefix, cursor string
	var partition, limit uint64
	for len(request) > 0 {
		number, kind, length := protowire.ConsumeTag(request)
		if length < 0 {
			return status.Error(codes.InvalidArgument, "the request is damaged")
		}
		request = request[length:]
		var text []byte
		var value uint64
		if kind == protowire.BytesType {
			text, length = protowire.ConsumeBytes(request)
		} else {
			value, length = protowire.ConsumeVarint(request)
		}
		if length < 0 {
			return status.Error(codes.InvalidArgument, "the request is damaged")
		}
		request = request[length:]
		switch number {
		case 1:
			collection = string(text)
		case 2:
			partition = value
		case 3:
			prefix = string(text)
		case 4:
			limit = value
		case 5:
			cursor = string(text)
		}
	}
	page, more, known := cluster.Objects(pod, collection, uint32(partition), prefix, cursor, int(min(max(1, limit), 1000)))
	if !known {
		return status.Error(codes.NotFound, "not found shard")
	}
	for i, object := range page {
		var answer []byte
		answer = protowire.AppendString(protowire.AppendTag(answer, 1, protowire.BytesType), object.ID)
		answer = protowire.AppendVarint(protowire.AppendTag(answer, 2, protowire.VarintType), uint64(object.Version))
		if more && i == len(page)-1 {
			answer = protowire.AppendString(protowire.AppendTag(answer, 4, protowire.BytesType), object.ID)
		}
		if err := call.SendMsg(&answer); err != nil {
			return err
		}
	}
	return nil
}

// bytesCodec passes messages through in their wire format.
type bytesCodec struct{}

// Name implements encoding.Codec.
func (bytesCodec) Name() string { return "proto" }

// Marshal implements encoding.Codec.
func (bytesCodec) Marshal(v any) ([]byte, error) { return *v.(*[]byte), nil }

// Unmarshal implements encoding.Codec.
func (bytesCodec) Unmarshal(data []byte, v any) error {
	*v.(*[]byte) = append([]byte(nil), data...)
	return nil
}

// oneConn is a listener with a single connection, a stream. It closes when the stream does.
type oneConn struct {
	conns chan net.Conn
	over  chan struct{}
	end   func()
}

func newOneConn(stream httpstream.Stream) *oneConn {
	ctx, end := context.WithCancel(context.Background())
	l := &oneConn{conns: make(chan net.Conn, 1), over: make(chan struct{}), end: end}
	context.AfterFunc(ctx, func() { close(l.over) })
	l.conns <- &streamConn{Stream: stream, end: end}
	return l
}

// Accept implements net.Listener.
func (l *oneConn) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.over:
		return nil, io.EOF
	}
}

// Close implements net.Listener.
func (l *oneConn) Close() error { l.end(); return nil }

// Addr implements net.Listener.
func (l *oneConn) Addr() net.Addr { return streamAddr{} }

// streamConn adapts a stream to net.Conn.
type streamConn struct {
	httpstream.Stream
	end func()
}

// Close implements net.Conn.
func (c *streamConn) Close() error { c.end(); return c.Stream.Reset() }

type streamAddr struct{}

func (streamAddr) Network() string { return "portforward" }
func (streamAddr) String() string  { return "grid" }

func (c *streamConn) LocalAddr() net.Addr              { return streamAddr{} }
func (c *streamConn) RemoteAddr() net.Addr             { return streamAddr{} }
func (c *streamConn) SetDeadline(time.Time) error      { return nil }
func (c *streamConn) SetReadDeadline(time.Time) error  { return nil }
func (c *streamConn) SetWriteDeadline(time.Time) error { return nil }
