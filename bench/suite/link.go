package suite

import (
	"bytes"
	"cmp"
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/oprc/oprc-pm/bench"
)

// linkShape has the delay of each direction, and the time that a byte takes to the target and from it.
type linkShape struct{ oneWay, up, down time.Duration }

// link counts the bytes of a proxy in both directions. Without a shape, it delays nothing.
type link struct {
	shape atomic.Pointer[linkShape]
	bytes atomic.Int64
}

// startDistance returns the address of a proxy that delays each direction by oneWay.
func (b *testbed) startDistance(ctx context.Context, target string) (string, error) {
	var distance link
	distance.shape.Store(&linkShape{oneWay: oneWay})
	return b.startLink(ctx, target, &distance)
}

// startLink returns the address of a proxy to a target.
func (b *testbed) startLink(ctx context.Context, target string, through *link) (string, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	ctx, stop := context.WithCancel(ctx)
	var running sync.WaitGroup
	b.AtEnd(func() error { defer running.Wait(); stop(); return l.Close() })
	running.Go(func() {
		for near, err := l.Accept(); err == nil; near, err = l.Accept() {
			context.AfterFunc(ctx, func() { _ = near.Close() })
			if far, err := net.Dial("tcp", target); err == nil {
				running.Go(func() { through.copyLate(ctx, far, near, true) })
				running.Go(func() { through.copyLate(ctx, near, far, false) })
			}
		}
	})
	return l.Addr().String(), nil
}

func (l *link) copyLate(ctx context.Context, to, from net.Conn, isUp bool) {
	defer to.Close()
	writes := make(chan func(), 256)
	go func() { // the loop below waits for its end
		defer close(writes)
		buffer, freeAt := make([]byte, 32<<10), time.Now()
		for n, err := from.Read(buffer); err == nil; n, err = from.Read(buffer) {
			shape := cmp.Or(l.shape.Load(), &linkShape{})
			perByte := shape.down
			if l.bytes.Add(int64(n)); isUp {
				perByte = shape.up
			}
			freeAt = time.Now().Add(max(0, time.Until(freeAt)) + time.Duration(n)*perByte)
			data, due := bytes.Clone(buffer[:n]), freeAt.Add(shape.oneWay)
			writes <- func() {
				bench.PauseUntil(ctx, due)
				_, _ = to.Write(data) // the other direction notices a lost connection
			}
		}
	}()
	for write := range writes {
		write()
	}
}
