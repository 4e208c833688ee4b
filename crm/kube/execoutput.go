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

// Kubernetes drops the end of a command's output if the reader is slow (kubernetes/kubernetes#60140), which breaks
// kubectl cp on a slow link. So a site's agent, which proxies kubectl's requests, reads that output ahead into a
// buffer, faster than its tunnel to the control plane can send it.

// These limit the buffered bytes and reads of one command, and the number of commands that are buffered at once. They
// keep the agent well within its memory limit. The output of further commands is not buffered.
const aheadBytes, aheadReads, aheadCommands = 16 << 20, 32 << 10, 3

// readingExecAhead returns a ModifyResponse function for the agent's proxy, which buffers the output of exec requests.
// It skips sessions with a terminal, where ^C must show its effect at once.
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

// execOutput is the stream of an exec request, whose output is read ahead into a buffer.
type execOutput struct {
	io.WriteCloser
	reading sync.WaitGroup
	room    *semaphore.Weighted
	reads   chan []byte
	// rest is the part of the last chunk from reads that Read has not returned yet.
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

// roomFor returns how much of the buffer's budget a read of size bytes takes. Short reads are rounded up, so that the
// budget runs out before the channel fills.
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

// Write passes input to the command, and ignores errors. The command may have ended, and an error would make the proxy
// drop its remaining output.
func (o *execOutput) Write(p []byte) (int, error) {
	_, _ = o.WriteCloser.Write(p)
	return len(p), nil
}
