package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
	"time"
)

// followHTTP reads watch streams of a control plane, spread over addrs.
func followHTTP(addrs []string) follower {
	return func(ctx context.Context, w *watcher) error {
		addr := addrs[w.number%len(addrs)]
		if err := w.stream(ctx, addr); err != nil {
			return fmt.Errorf("%s: %w", addr, err)
		}
		return nil
	}
}

// stream reads one stream to its end.
func (w *watcher) stream(ctx context.Context, addr string) error {
	dialer := net.Dialer{Timeout: readyTimeout}
	conn, err := dialer.DialContext(ctx, "tcp", addr)
	if err != nil {
		return fmt.Errorf("connect: %w", err)
	}
	release := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer func() {
		release()
		_ = conn.Close() // Nothing is in flight that could be lost.
	}()
	w.reader.resume()
	if _, err := io.WriteString(conn, watchRequest(addr, string(w.reader.id))); err != nil {
		return fmt.Errorf("send request: %w", err)
	}
	raw, err := conn.(syscall.Conn).SyscallConn()
	if err != nil {
		return fmt.Errorf("read stream: %w", err)
	}
	var result error
	err = raw.Read(func(fd uintptr) (done bool) {
		done, result = w.drain(int(fd))
		return done
	})
	return errors.Join(result, err)
}

// drain reads all available data. done reports that the stream has ended.
func (w *watcher) drain(fd int) (done bool, err error) {
	scratch := <-w.set.free
	defer func() { w.set.free <- scratch }()
	for {
		n, err := syscall.Read(fd, scratch.buffer)
		switch {
		case errors.Is(err, syscall.EAGAIN):
			return false, nil
		case errors.Is(err, syscall.EINTR):
			continue
		case err != nil:
			return true, fmt.Errorf("read stream: %w", err)
		case n == 0:
			return true, errStreamCut
		}
		now := time.Since(w.set.changes.epoch)
		if err := w.reader.read(scratch.buffer[:n], func(c int64) { scratch.seen(w.set.changes, c, now) }); err != nil {
			return true, err
		}
		w.at.Store(w.reader.place)
		if w.reader.begun {
			w.begun.Store(true)
		}
		if n < len(scratch.buffer) {
			// No more data; the poller signals when more arrives.
			return false, nil
		}
	}
}
