package node

import (
	"bytes"
	"fmt"
	"regexp"
	"strconv"
	"testing"
	"testing/synctest"

	"github.com/oprc/oprc-pm/internal/config"
)

// gate is a writer that lets nothing through until it is opened.
type gate struct {
	open chan struct{}
	got  bytes.Buffer
}

func (g *gate) Write(b []byte) (int, error) {
	<-g.open
	return g.got.Write(b)
}

// Logging never blocks on the log's reader. Dropped lines are counted and reported.
func TestLogWriterBlocksNobody(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := &gate{open: make(chan struct{})}
		w := NewLogWriter(g)
		const lines = 3 * logLines
		for i := range lines {
			if n, err := fmt.Fprintf(w, "line %d\n", i); n == 0 || err != nil {
				t.Fatalf("write: %d, %v", n, err)
			}
		}
		close(g.open)
		w.Close()
		written := len(regexp.MustCompile(`(?m)^line \d+$`).FindAll(g.got.Bytes(), -1))
		dropped := 0
		for _, m := range regexp.MustCompile(`dropped.* count=(\d+)`).FindAllSubmatch(g.got.Bytes(), -1) {
			n, err := strconv.Atoi(string(m[1]))
			if err != nil {
				t.Fatal(err)
			}
			dropped += n
		}
		if written < logLines || written+dropped != lines {
			t.Errorf("%d lines were written and %d reported as dropped, of %d", written, dropped, lines)
		}
	})
}

// The end of the program does not wait for ever for somebody to read its log.
func TestLogWriterEndsBesideABlockedReader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := &gate{open: make(chan struct{})}
		w := NewLogWriter(g)
		logger, err := NewLog(w, config.DefaultConfig().Observability)
		if err != nil {
			t.Fatal(err)
		}
		logger.Info("nobody reads this")
		w.Close()
		if g.got.Len() != 0 {
			t.Errorf("something was written: %s", g.got.Bytes())
		}
		close(g.open)
		<-w.done
		if !bytes.Contains(g.got.Bytes(), []byte("nobody reads this")) {
			t.Errorf("the line was lost: %q", g.got.Bytes())
		}
	})
}
