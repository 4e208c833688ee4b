package kube

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

// Fault: a command writes its output and ends, while the tunnel takes none of it.
// Expected: the agent takes it up to its limit, and passes it on whole. A terminal gets no such buffer.
func TestTheOutputOfExecIsReadAhead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		modify := readingExecAhead()
		for _, c := range []struct {
			path    string
			size    int
			isTaken bool
		}{{"/exec", 10, true}, {"/exec", aheadBytes + 1<<20, false}, {"/exec", 10, true}, {"/exec", 10e6, true}, {"/exec?tty=true", 10, false}, {"/portforward", 10, false}} {
			ctx, end := context.WithCancel(t.Context())
			near, far := net.Pipe()
			want := bytes.Repeat([]byte("0123456789"), c.size/10)
			var isTaken atomic.Bool
			go func() {
				_, _ = far.Write(want)
				isTaken.Store(far.Close() == nil)
			}()
			r := &http.Response{Body: near, Request: httptest.NewRequestWithContext(ctx, http.MethodGet, c.path, nil)}
			err := modify(r)
			if synctest.Wait(); err != nil || isTaken.Load() != c.isTaken {
				t.Errorf("%+v: taken: %v, %v", c, isTaken.Load(), err)
			}
			if got, err := io.ReadAll(r.Body); err != nil || !bytes.Equal(got, want) {
				t.Errorf("%+v: got %d bytes, %v", c, len(got), err)
			}
			end()
			synctest.Wait()
		}
	})
}
