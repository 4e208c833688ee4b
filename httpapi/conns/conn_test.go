package conns

import (
	"errors"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

// countingConn counts how often deadlines are told to what lies below.
type countingConn struct {
	net.Conn
	reads, writes int
}

func (c *countingConn) SetReadDeadline(t time.Time) error {
	c.reads++
	return c.Conn.SetReadDeadline(t)
}

func (c *countingConn) SetWriteDeadline(t time.Time) error {
	c.writes++
	return c.Conn.SetWriteDeadline(t)
}

// lazyPair is a connection with lazy deadlines and its other end.
func lazyPair(t *testing.T) (*Conn, *countingConn, net.Conn) {
	here, there := net.Pipe()
	t.Cleanup(func() { _, _ = here.Close(), there.Close() })
	counting := &countingConn{Conn: here}
	return newConn(counting), counting, there
}

// timesOut fails the test unless call ends after want with a timeout.
func timesOut(t *testing.T, want time.Duration, call func() (int, error)) {
	t.Helper()
	start := time.Now()
	n, err := call()
	if took := time.Since(start); took != want || n != 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("got %d, %v after %v, want a timeout after %v", n, err, took, want)
	}
}

func TestLazyDeadlinesHold(t *testing.T) {
	t.Parallel()
	for name, ask := range map[string][]time.Duration{
		"once": {time.Second}, "later": {time.Second, time.Minute}, "sooner": {time.Minute, time.Second},
		"to_and_fro": {time.Minute, time.Second, time.Hour, 3 * time.Second}, "past": {time.Minute, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c, _, _ := lazyPair(t)
				start := time.Now()
				for _, d := range ask {
					if err := c.SetDeadline(start.Add(d)); err != nil {
						t.Fatal(err)
					}
				}
				want := ask[len(ask)-1]
				timesOut(t, want, func() (int, error) { return c.Read(make([]byte, 1)) })
				timesOut(t, 0, func() (int, error) { return c.Write([]byte("x")) })
				// A later one holds after a timeout, too.
				if err := c.SetWriteDeadline(time.Now().Add(time.Second)); err != nil {
					t.Fatal(err)
				}
				timesOut(t, time.Second, func() (int, error) { return c.Write([]byte("x")) })
			})
		})
	}
}

// Without a deadline, one that was armed before ends nothing.
func TestLazyDeadlineIsTakenBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, _, there := lazyPair(t)
		if err := errors.Join(c.SetReadDeadline(time.Now().Add(time.Second)), c.SetReadDeadline(time.Time{})); err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(time.Hour, func() { _, _ = there.Write([]byte("x")) })
		if n, err := c.Read(make([]byte, 1)); n != 1 || err != nil {
			t.Errorf("got %d, %v, want the byte that came after an hour", n, err)
		}
	})
}

// A deadline in the past ends a read that is under way, as a watch stream needs.
func TestLazyDeadlineEndsRead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, _, _ := lazyPair(t)
		if err := errors.Join(c.SetReadDeadline(time.Now().Add(time.Second)), c.SetReadDeadline(time.Now().Add(time.Hour))); err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(time.Minute, func() { _ = c.SetReadDeadline(time.Unix(1, 0)) })
		timesOut(t, time.Minute, func() (int, error) { return c.Read(make([]byte, 1)) })
	})
}

// What was written before a deadline that was armed too early is not written again.
func TestLazyWriteGoesOn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, _, there := lazyPair(t)
		if err := errors.Join(c.SetWriteDeadline(time.Now().Add(time.Second)), c.SetWriteDeadline(time.Now().Add(time.Hour))); err != nil {
			t.Fatal(err)
		}
		var got []byte
		read := func(count int) {
			b := make([]byte, count)
			n, _ := there.Read(b)
			got = append(got, b[:n]...)
		}
		go func() {
			<-time.After(time.Millisecond)
			read(2)
			<-time.After(time.Minute)
			read(8)
		}()
		if n, err := c.Write([]byte("abcdef")); n != 6 || err != nil {
			t.Errorf("got %d, %v, want 6 bytes written", n, err)
		}
		synctest.Wait()
		if string(got) != "abcdef" {
			t.Errorf("got %q, want each byte once", got)
		}
	})
}

// The requests of a connection move its deadlines without telling the runtime.
func TestLazyDeadlinesAreCheap(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, counting, there := lazyPair(t)
		go func() {
			for range 100 {
				_, _ = there.Write([]byte("x"))
				_, _ = there.Read(make([]byte, 1))
			}
		}()
		for range 100 {
			_ = c.SetReadDeadline(time.Now().Add(2 * time.Minute))
			_, _ = c.Read(make([]byte, 1))
			_ = c.SetReadDeadline(time.Now().Add(30 * time.Second))
			_ = c.SetWriteDeadline(time.Now().Add(30 * time.Second))
			if n, err := c.Write([]byte("y")); n != 1 || err != nil {
				t.Fatalf("write: got %d, %v", n, err)
			}
			<-time.After(100 * time.Millisecond)
		}
		if counting.reads > 4 || counting.writes > 2 {
			t.Errorf("armed %d read and %d write deadlines for 100 requests", counting.reads, counting.writes)
		}
	})
}

// A gathered write reaches the socket through what the library wraps around it, and
// outlives a deadline that was taken back.
func TestGatheredWrite(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, _, there := lazyPair(t)
		wrapped := struct{ net.Conn }{struct{ net.Conn }{c}}
		if a, ok := wrapped.LocalAddr().(lazyAddr); !ok || a.conn != c || a.Network() != "pipe" {
			t.Fatalf("local address %#v does not tell the connection", wrapped.LocalAddr())
		}
		start := time.Now()
		_ = c.SetWriteDeadline(start.Add(time.Second))
		_ = c.SetWriteDeadline(start.Add(time.Minute))
		read := make(chan string, 1)
		go func() {
			<-time.After(2 * time.Second)
			var all []byte
			buf := make([]byte, 2)
			for len(all) < 9 {
				n, err := there.Read(buf)
				if err != nil {
					break
				}
				all = append(all, buf[:n]...)
			}
			read <- string(all)
		}()
		pieces := net.Buffers{[]byte("abcd"), []byte("e"), []byte("fghi")}
		if err := WriteBuffers(wrapped, &pieces); err != nil || len(pieces) != 0 {
			t.Errorf("write: error %v, %d pieces left", err, len(pieces))
		}
		if got := <-read; got != "abcdefghi" {
			t.Errorf("got %q", got)
		}
		pieces = net.Buffers{[]byte("abcd")}
		if err := WriteBuffers(wrapped, &pieces); !os.IsTimeout(err) || time.Since(start) != time.Minute {
			t.Errorf("got %v after %s, want a timeout after a minute", err, time.Since(start))
		}
	})
}
