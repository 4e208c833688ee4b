package sim

import (
	"bytes"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	frames "github.com/moby/spdystream/spdy"
)

// deafConn drops everything that is written to it.
type deafConn struct{ net.Conn }

func (deafConn) Write(p []byte) (int, error) { return len(p), nil }

// A port-forward can be cut at any byte. The pod then reads the whole frames that have arrived, and the end.
func TestAPortForwardIsCutAtEveryByte(t *testing.T) {
	t.Parallel()
	var sent bytes.Buffer
	client, err := frames.NewFramer(&sent, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	var whole string
	arrived := map[int]string{} // by the number of bytes that were sent
	for _, frame := range []frames.Frame{
		&frames.SynStreamFrame{StreamId: 1, Headers: http.Header{"Streamtype": {"data"}}},
		&frames.DataFrame{StreamId: 1, Data: []byte("first")},
		&frames.PingFrame{Id: 1},
		&frames.DataFrame{StreamId: 1, Data: []byte("second")},
		&frames.RstStreamFrame{StreamId: 1, Status: frames.Cancel},
	} {
		if err := client.WriteFrame(frame); err != nil {
			t.Fatal(err)
		}
		if data, is := frame.(*frames.DataFrame); is {
			whole += string(data.Data)
		}
		arrived[sent.Len()] = whole
	}
	var want string
	for cut := range sent.Len() + 1 {
		data, endsFrame := arrived[cut]
		if endsFrame {
			want = data
		}
		pod := &forwardConn{Conn: deafConn{}}
		if pod.in, err = frames.NewFramer(io.Discard, strings.NewReader(sent.String()[:cut])); err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(pod); string(got) != want || err != nil && endsFrame {
			t.Errorf("after %d bytes: got %q, %v, want %q and the end", cut, got, err, want)
		}
	}
}
