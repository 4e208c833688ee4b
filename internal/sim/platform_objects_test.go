package sim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"k8s.io/streaming/pkg/httpstream/spdy"
)

// gridClient calls the data grid of shop.Cart, which has two partitions.
type gridClient struct {
	*Server
	t     *testing.T
	clock *testClock
	pod   string
	conn  *grpc.ClientConn
}

func startGrid(t *testing.T) gridClient {
	t.Helper()
	v, clock := startPlatform(t)
	g := gridClient{Server: v, t: t, clock: clock, pod: startModule(t, v, clock.advance, "oci://registry.example/cart:1")}
	clock.advance(time.Minute)
	return g.forward()
}

// forward returns a client with a new port-forward, which never connects again.
func (g gridClient) forward() gridClient {
	g.t.Helper()
	r := newRequest(g.t, "POST", g.URL()+"/api/v1/namespaces/edge/pods/"+g.pod+"/portforward", http.NoBody)
	r.Header.Set("X-Stream-Protocol-Version", forwardProtocol)
	upgrader, err := spdy.NewRoundTripperWithProxy(nil, http.ProxyURL(nil))
	if err != nil {
		g.t.Fatal(err)
	}
	response, err := upgrader.RoundTrip(r)
	if err != nil {
		g.t.Fatal(err)
	}
	tunnel, err := upgrader.NewConnection(response)
	if err != nil {
		g.t.Fatal(err)
	}
	g.t.Cleanup(func() { tunnel.Close() })
	stream, err := tunnel.CreateStream(http.Header{"Streamtype": {"data"}})
	if err != nil {
		g.t.Fatal(err)
	}
	once := make(chan net.Conn, 1)
	near, far := net.Pipe()
	g.t.Cleanup(func() { near.Close() })
	go func() { _, _ = io.Copy(stream, far) }()
	go func() {
		_, _ = io.Copy(far, stream)
		far.Close()
	}()
	once <- near
	close(once)
	g.conn, err = grpc.NewClient("passthrough:///grid", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.ForceCodec(bytesCodec{}), grpc.MaxCallRecvMsgSize(maxRead)),
		grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) {
			if conn := <-once; conn != nil {
				return conn, nil
			}
			return nil, net.ErrClosed
		}))
	if err != nil {
		g.t.Fatal(err)
	}
	g.t.Cleanup(func() { g.conn.Close() })
	return g
}

// inCart begins a request about partition 1.
const inCart = "\x0a\x09shop.Cart\x10\x01"

// call returns the messages of an answer, each followed by "|".
func (g gridClient) call(method, request string) (answer string, err error) {
	stream, err := g.conn.NewStream(g.t.Context(), &grpc.StreamDesc{ServerStreams: true}, "/oprc.DataService/"+method)
	if err == nil {
		err = stream.SendMsg(new([]byte(request)))
	}
	for err == nil {
		var m []byte
		if err = stream.RecvMsg(&m); errors.Is(err, io.EOF) {
			return answer, nil
		}
		answer += string(m) + "|"
	}
	return "", err
}

func (g gridClient) set(id, key string, size int) error {
	pair := message{}.text(1, key).bytes(2, message{}.bytes(1, make([]byte, size)))
	_, err := g.call("Set", string(message(inCart).bytes(4, message{}.bytes(4, pair)).text(5, id)))
	return err
}

// The messages are written out by hand from the platform's oprc-data.proto.
func TestDataGridOnTheWire(t *testing.T) {
	t.Parallel()
	g := startGrid(t)
	const entry, meta = "\x0a\x01K\x12\x05\x0a\x01v\x10\x01", "\x0a\x10" + inCart + "\x22\x01o"
	for _, c := range []struct{ method, request, want string }{
		{"Get", inCart + "\x22\x01o", "NotFound: object not found"},
		{"Get", inCart + "\x22\x01/", "InvalidArgument: invalid identity: invalid characters present"},
		{"Get", inCart + "\x10\x02\x22\x01o", "NotFound: not found shard"},
		{"Get", inCart + "\x22\x01\xff", "Internal: failed to decode Protobuf message: invalid string value: data is not UTF-8 encoded"},
		{"Set", inCart + "\x22\x0e\x1a\x00\x22\x0a" + entry + "\x2a\x01O", "|"},
		{"Set", inCart + "\x22\x02\x22\x09\x2a\x01x", "Internal: failed to decode Protobuf message: buffer underflow"},
		{"Get", inCart + "\x22\x01O", "\x0a\x20" + meta + "\x1a\x00\x22\x0a" + entry + "|"},
		{"GetValue", inCart + "\x2a\x01K\x32\x01o", "\x10\x01\x1a\x01k|"},
		{"BatchSetValues", inCart + "\x22\x01o\x2a\x0a" + entry + "\x38\x00", "Aborted: Version mismatch: expected 0, got 1"},
		{"BatchSetValues", inCart + "\x22\x01o\x2a\x0a" + entry + "\x38\x01", "|"},
		{"GetValue", inCart + "\x2a\x01K\x32\x01o", "\x0a\x05\x0a\x01v\x10\x01\x10\x02\x1a\x01k|"},
		{"BatchSetValues", inCart + "\x22\x01o\x32\x01K", "|"},
		{"Set", inCart + "\x22\x00\x2a\x01p", "|"},
		{"ListObjects", inCart + "\x20\x02", "\x0a\x01o\x10\x04\x18\x01|\x0a\x01p\x22\x03p\x00\x00|"},
		{"ListObjects", inCart + "\x2a\x03p\x00\x00", ""},
		{"ListObjects", inCart + "\x1a\x01p", "\x0a\x01p|"},
		{"Delete", inCart + "\x22\x01o", "|"},
		{"ListObjects", inCart, "\x0a\x01p|"},
		{"Stats", "", "\x0a\x0d\x0a\x09shop.Cart\x18\x01\x0a\x11" + inCart + "\x18\x02\x20\x02|"},
	} {
		got, err := g.call(c.method, c.request)
		if s := status.Convert(err); err != nil {
			got = fmt.Sprintf("%s: %s", s.Code(), s.Message())
		}
		if got != c.want {
			t.Errorf("%s %q: got %q, want %q", c.method, c.request, got, c.want)
		}
	}
}

func TestObjectOutgrowsTheLargestRequest(t *testing.T) {
	t.Parallel()
	g := startGrid(t)
	const envelope = 39 // what a request of set has beside its value
	want := status.Error(codes.OutOfRange, "Error, decoded message length too large: found 4194305 bytes, the limit is: 4194304 bytes")
	if err := g.set("o", "a", 4<<20-envelope+1); !errors.Is(err, want) {
		t.Errorf("got %v, want %v", err, want)
	}
	err := errors.Join(g.set("o", "a", 4<<20-envelope), g.set("o", "b", 1<<20))
	if got, getErr := g.call("Get", inCart+"\x22\x01o"); err != nil || len(got) < 5<<20 {
		t.Errorf("got %d bytes, %v, %v, want both entries", len(got), err, getErr)
	}
}

// held sets a fault that holds the second Set, and returns where the result of that call arrives.
func (g gridClient) held() <-chan error {
	g.t.Helper()
	g.SetFaults(Faults{Objects: ObjectFault{Method: "Set", AfterCalls: 1, Block: true}})
	if err := g.set("first", "a", 1); err != nil {
		g.t.Fatal(err)
	}
	result := make(chan error, 1)
	go func() { result <- g.set("second", "a", 1) }()
	again := time.NewTicker(time.Millisecond)
	defer again.Stop()
	for g.Counts()[BlockedObjectCall] == 0 {
		select {
		case err := <-result:
			g.t.Fatalf("the call was not held: %v", err)
		case <-again.C:
		}
	}
	if got, err := g.call("ListObjects", inCart); err != nil || strings.Contains(got, "second") {
		g.t.Fatalf("got %q, %v, want other calls to pass, and no effect of the held one", got, err)
	}
	return result
}

func TestHeldCallEndsWithItsPortForward(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		then func(g gridClient) error
		want codes.Code
	}{
		"released": {func(g gridClient) error { g.SetFaults(Faults{}); return nil }, codes.OK},
		"cut":      {func(g gridClient) error { g.SetFaults(Faults{Objects: ObjectFault{Disconnect: true}}); return nil }, codes.Unavailable},
		"refused":  {func(g gridClient) error { g.SetFaults(Faults{Refuse: true}); return nil }, codes.Unavailable},
		"crashed":  {func(g gridClient) error { return g.CrashGrid("u1") }, codes.Unavailable},
		"evicted":  {func(g gridClient) error { return g.EvictGrid("u1") }, codes.Unavailable},
	} {
		g := startGrid(t)
		result := g.held()
		if err := c.then(g); err != nil {
			t.Fatal(err)
		}
		if err := <-result; status.Code(err) != c.want {
			t.Errorf("%s: got %v, want %s", name, err, c.want)
		}
		g.SetFaults(Faults{})
		g.clock.advance(time.Minute)
		if _, err := g.call("Stats", ""); status.Code(err) != c.want {
			t.Errorf("%s: got %v for the next call, want %s", name, err, c.want)
		}
		if name != "evicted" {
			if _, err := g.forward().call("Get", inCart+"\x22\x06second"); (err == nil) != (c.want == codes.OK) {
				t.Errorf("%s: got %v for the object through a new port-forward", name, err)
			}
		}
	}
}

func TestListingCanBeSlow(t *testing.T) {
	t.Parallel()
	g := startGrid(t)
	g.SetFaults(Faults{Objects: ObjectFault{Method: "ListObjects", Latency: Duration(time.Hour)}})
	if err := g.set("o", "a", 1); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := g.conn.Invoke(ctx, "/oprc.DataService/ListObjects", new([]byte(inCart)), new([]byte)); status.Code(err) != codes.DeadlineExceeded {
		t.Errorf("got %v, want no answer in time", err)
	}
}

func TestGatewayRoutes(t *testing.T) {
	t.Parallel()
	g := startGrid(t)
	const (
		target  = `[{"cls_id":"c","partition_id":1,"object_id":"","fn_id":"f","req_options":{"k":"v"}}]`
		other   = `[{"cls_id":"d","fn_id":"g"}]`
		content = `"event":{"func_trigger":{"add":{"on_complete":` + target + `,"on_error":` + other + `}},"data_trigger":{"K":{"on_create":` + target +
			`,"on_delete":` + other + `}}},"entries":{"K":{"data":"/w==","type":1},"e":{"data":"","type":0}}}`
	)
	for _, c := range []struct{ method, path, body, want string }{
		{"PUT", "1/objects/O", "{" + content, "200 "},
		{"GET", "1/objects/o", "", `200 {"metadata":{"cls_id":"shop.Cart","object_id":"o","partition_id":1},` + content},
		{"GET", "1/objects?limit=1", "", `200 {"next_cursor":"bwAA","objects":[{"object_id":"o","version":1,"entry_count":2}]}`},
		{"GET", "1/objects?cursor=bwAA", "", `200 {"objects":[]}`},
		{"GET", "1/objects/a%20b", "", `400 {"error":{"code":"INVALID_OBJECT_ID"`},
		{"PUT", "1/objects/o", strings.Repeat(" ", 4<<20-1) + "{}", "413 length limit exceeded"},
		{"DELETE", "1/objects/o", "", "204 "},
		{"PUT", "1/objects/o", "{" + content, "200 "},
		{"GET", "1/objects/o", "", `404 {"error":{"code":"NO_OBJECT"`},
		// No data grid answers for this partition, which only the listing hides.
		{"GET", "2/objects/o", "", `502 {"error":{"code":"ZENOH_RETRIEVE_ERR"`},
		{"GET", "2/objects", "", `200 {"objects":[]}`},
	} {
		response, err := client(t).Do(newRequest(t, c.method, g.URL()+"/api/class/shop.Cart/"+c.path, strings.NewReader(c.body)))
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(response.Body)
		response.Body.Close()
		if got := fmt.Sprintf("%d %s", response.StatusCode, body); err != nil || !strings.HasPrefix(got, c.want) {
			t.Errorf("%s %s: got %s, %v, want %s", c.method, c.path, got, err, c.want)
		}
	}
}
