package classes

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/httpapi/internal/watch"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/model"
)

// Fault: a client reads one long line slowly, and then stops reading.
// Expected: the write timeout ends only the stall.
func TestAnExportOutlastsTheWriteTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := net.Pipe()
		defer ours.Close()
		const pieces = 10
		go func() {
			for range pieces {
				<-time.After(time.Second - 1)
				_, _ = io.CopyN(io.Discard, theirs, watch.FlushBytes)
			}
		}()
		body := &exportBody{conn: ours, writeTimeout: time.Second, slot: &grids.LargeObjectPermit{}, out: bufio.NewWriter(ours)}
		if _, err := body.Write(make([]byte, pieces*watch.FlushBytes)); err != nil {
			t.Errorf("got %v for a slow client", err)
		}
		if _, err := body.Write([]byte("x")); !errors.Is(err, errExportUnread) {
			t.Errorf("got %v for a client that stalls", err)
		}
	})
}

// Fault: a batch is short, but its entries are so many that they take far more memory than its text.
// Expected: it needs the turn, and is refused if it is larger than the largest object.
func TestBatchesOfTinyEntries(t *testing.T) {
	t.Parallel()
	batch := func(objects, entries int) (lines []byte) {
		var more strings.Builder
		for i := 1; i < entries; i++ {
			fmt.Fprintf(&more, `,"%x":1`, i)
		}
		for id := range objects {
			lines = fmt.Appendf(lines, `{"id":%d,"entries":{"0":1%s}}`+"\n", id, more.String())
		}
		return lines
	}
	places := &grids.NewService(nil, nil, nil, metrics.NewSet()).LargeObjects
	other := places.NewPermit("a")
	if err := other.Acquire(t.Context()); err != nil {
		t.Fatal(err)
	}
	m := &grids.Map{Collections: []model.ObjectCollection{{Name: "a", Partitions: 1}}, LargePermit: places.NewPermit("a")}
	impatient, cancel := context.WithCancel(t.Context())
	cancel()
	const small = grids.SmallObjectBytes / model.ObjectItemBytes
	for _, c := range []struct {
		objects, entries int
		want             model.Code
	}{{1000, 20, ""}, {1, small, model.CodeThrottled}, {100, small / 100, model.CodeThrottled}} {
		if _, err := splitBatch(impatient, m, batch(c.objects, c.entries)); model.CodeOf(err) != c.want {
			t.Errorf("%+v without a turn: got %v", c, err)
		}
	}
	other.Release()
	if _, err := splitBatch(t.Context(), m, batch(1000, model.MaxObjectBytes/model.ObjectItemBytes/1000)); model.CodeOf(err) != model.CodeTooLarge {
		t.Errorf("got %v for a million entries", err)
	}
}
