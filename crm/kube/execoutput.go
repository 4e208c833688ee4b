package kube

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"strings"
	"sync"

	"golang.org/x/sync/semaphore"
)

// Kubernetes drops the end of a command's output if its reader is slow (kubernetes/kubernetes#60140), and so breaks
// kubectl cp on a thin link. The agent therefore reads that output ahead of the tunnel.

// These keep the agent well within its memory. Further commands get no such help.
const aheadBytes, aheadReads, aheadCommands = 16 << 20, 32 << 10, 3

// readingExecAhead returns a ModifyResponse for the agent's proxy. It leaves terminals alone, where ^C must show at once.
func readingExecAhead() func(*http.Response) error {
	commands := semaphore.NewWeighted(aheadCommands)
	return func(r *http.Response) error {
		stream, switched := r.Body.(io.ReadWriteCloser)
		isCopy := strings.HasSuffix(r.Request.URL.Path, "/exec") && r.Request.URL.Query().Get("tty") != "true"
		if switched && isCopy && commands.TryAcquire(1) {
			output := readAhead(r.Request.Context(), stream)
			r.Body = output
			context.AfterFunc(r.Request.Context(), func() {
				_ = stream.Close() // the proxy has usually done that
				output.reading.Wait()
				commands.Release(1)
			})
		}
		return nil
	}
}

// execOutput is a stream whose output is read early.
type execOutput struct {
	io.WriteCloser
	reading sync.WaitGroup
	room    *semaphore.Weighted
	reads   chan []byte
	// rest is what Read has left of the last of those.
	rest []byte
}

func readAhead(ctx context.Context, stream io.ReadWriteCloser) *execOutput {
	o := &execOutput{WriteCloser: stream, room: semaphore.NewWeighted(aheadBytes), reads: make(chan []byte, aheadReads)}
	o.reading.Go(func() {
		defer close(o.reads)
		for buffer := make([]byte, spdyChunk); ; {
			n, err := stream.Read(buffer)
			if o.room.Acquire(ctx, roomFor(n)) != nil {
				return
			}
			if o.reads <- bytes.Clone(buffer[:n]); err != nil { // the protocol inside notices an early end
				return
			}
		}
	})
	return o
}

// roomFor charges a short read enough that the channel never fills.
func roomFor(size int) int64 { return int64(max(size, aheadBytes/aheadReads)) }

func (o *execOutput) Read(p []byte) (int, error) {
	if len(o.rest) == 0 {
		var isOpen bool
		if o.rest, isOpen = <-o.reads; !isOpen {
			return 0, io.EOF
		}
		o.room.Release(roomFor(len(o.rest)))
	}
	n := copy(p, o.rest)
	o.rest = o.rest[n:]
	return n, nil
}

// Write ignores a command that has ended, because an error would end its output too.
func (o *execOutput) Write(p []byte) (int, error) {
	_, _ = o.WriteCloser.Write(p)
	return len(p), nil
}
