package bench

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

// watchedChanges are changes 1 to count, of packages in turn.
func watchedChanges(t *testing.T, count int) *watchChanges {
	t.Helper()
	_, docs := filledBulk(t, 4)
	c := newWatchChanges(docs, "GET "+watchPath, SmokeWatchOptions().changes())
	for n := 1; n <= count; n++ {
		c.last.Add(1)
		c.doc[n] = int32(n % 4)
		docs.docs[n%4].proposed.Store(uint32(n + firstChange))
	}
	return c
}

// event is one as the API writes it.
func (c *watchChanges) event(n int, id string) string {
	if id != "" {
		id = "id: " + id + "\n"
	}
	doc := c.docs.appendBody(nil, int(c.doc[n]), uint64(n+firstChange))
	return fmt.Sprintf("%sevent: put\ndata: {\"index\":%d,\"type\":\"put\",\"kind\":\"package\",\"key\":%q,\"document\":{\"resource_version\":%d,%s}\n\n",
		id, 100+n, c.docs.name(int(c.doc[n])), 100+n, doc[1:])
}

const watchHeader = "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\nretry: 1000\n: heartbeat 100\nid: 100\n\n"

// readWatch reads a stream in pieces of some size, and returns the changes seen.
func readWatch(r *watchStreamReader, stream string, piece int) (seen []int64, err error) {
	r.resume()
	for len(stream) > 0 && err == nil {
		n := min(piece, len(stream))
		err = r.read([]byte(stream[:n]), func(n int64) { seen = append(seen, n) })
		stream = stream[n:]
	}
	return seen, err
}

func TestWatchStreamReader(t *testing.T) {
	t.Parallel()
	for _, piece := range []int{1, 7, 100, 4096, 1 << 20} {
		t.Run(fmt.Sprint(piece), func(t *testing.T) {
			t.Parallel()
			c := watchedChanges(t, 5)
			stream := watchHeader + c.event(1, "101") + c.event(3, "") + c.event(2, "103") + ": heartbeat 104\nid: 104\n\n" + c.event(4, "")
			r := &watchStreamReader{changes: c, strict: true}
			seen, err := readWatch(r, stream, piece)
			if err != nil {
				t.Fatal(err)
			}
			if got := fmt.Sprint(seen); got != "[1 3 2 4]" || !r.begun {
				t.Errorf("got changes %s, begun %t", got, r.begun)
			}
			// Number 4 has no id yet: a stream that is resumed shows it again.
			if string(r.id) != "104" || r.idPlace != 3 {
				t.Errorf("got id %s at place %d, want 104 at 3", r.id, r.idPlace)
			}
			seen, err = readWatch(r, watchHeader+c.event(4, "105")+c.event(5, "106")+"event: end\ndata: {}\n\n", piece)
			if !errors.Is(err, errStreamCut) || fmt.Sprint(seen) != "[4 5]" {
				t.Errorf("resumed: got changes %v, error %v", seen, err)
			}
			if err := c.checkOrder(); err != nil {
				t.Error(err)
			}
		})
	}
}

// TestWatchStreamReaderCatches: whatever is wrong with a stream is noticed.
func TestWatchStreamReaderCatches(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		stream func(c *watchChanges) string
		want   string
	}{
		"other_order": {func(c *watchChanges) string { return c.event(1, "101") + c.event(3, "102") }, "elsewhere"},
		"left_out":    {func(c *watchChanges) string { return c.event(2, "101") }, "elsewhere"},
		"twice":       {func(c *watchChanges) string { return c.event(1, "101") + c.event(1, "102") }, "elsewhere"},
		"never_was": {func(c *watchChanges) string {
			return c.event(1, "1") + c.event(2, "2") + c.event(3, "3") + c.event(5, "5")
		}, "is of change 5"},
		"another_byte":  {func(c *watchChanges) string { return strings.Replace(c.event(1, "1"), "Record.echo", "Record.Echo", 1) }, "not what was stored"},
		"another_name":  {func(c *watchChanges) string { return strings.ReplaceAll(c.event(1, "1"), "-0000001", "-0000002") }, "is not package"},
		"deleted":       {func(*watchChanges) string { return "event: delete\ndata: {}\n\n" }, "no change that was made"},
		"no_version":    {func(*watchChanges) string { return "event: put\ndata: {}\n\n" }, "without a version"},
		"not_a_line":    {func(*watchChanges) string { return "<html>\n" }, "not a line"},
		"data_of_none":  {func(*watchChanges) string { return "data: {}\n\n" }, "data of no event"},
		"fallen_behind": {func(*watchChanges) string { return "event: error\ndata: {\"code\":\"gone\"}\n\n" }, errStreamCut.Error()},
		"refused":       {nil, "status 503"},
		"does_not_keep": {nil, errChangesLost.Error()},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := watchedChanges(t, 4)
			// The first watcher saw three changes in their order.
			first := &watchStreamReader{changes: c}
			if _, err := readWatch(first, watchHeader+c.event(1, "101")+c.event(2, "102")+c.event(3, "103"), 1<<20); err != nil {
				t.Fatal(err)
			}
			var stream string
			switch name {
			case "refused":
				stream = "HTTP/1.1 503 Service Unavailable\r\n\r\n"
			case "does_not_keep":
				stream = "HTTP/1.1 410 Gone\r\n\r\n"
			case "never_was":
				c.doc[5] = 1
				stream = watchHeader + tt.stream(c)
			default:
				stream = watchHeader + tt.stream(c)
			}
			_, err := readWatch(&watchStreamReader{changes: c, strict: true}, stream, 1<<20)
			if err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("got error %v, want %q", err, tt.want)
			}
		})
	}
}

// TestWatchOrder: the changes of one package come in the order in which they were made.
func TestWatchOrder(t *testing.T) {
	t.Parallel()
	c := watchedChanges(t, 8)
	r := &watchStreamReader{changes: c}
	if _, err := readWatch(r, watchHeader+c.event(5, "1")+c.event(2, "2")+c.event(1, "3"), 1<<20); err != nil {
		t.Fatal(err)
	}
	if err := c.checkOrder(); err == nil || !strings.Contains(err.Error(), "change 1 of package 1 came after change 5") {
		t.Errorf("got error %v, want one about change 1", err)
	}
}

// TestWatchDelays: an event that arrives before its write is acknowledged has no delay.
func TestWatchDelays(t *testing.T) {
	t.Parallel()
	c := watchedChanges(t, 2)
	s := new(watchScratch)
	c.sent[1].Store(int64(10 * time.Millisecond))
	c.acked[1].Store(int64(15 * time.Millisecond))
	c.sent[2].Store(int64(20 * time.Millisecond))
	s.seen(c, 1, 18*time.Millisecond)
	s.seen(c, 2, 23*time.Millisecond)
	if s.sent.Max() != 8*time.Millisecond || s.sent.Min() != 3*time.Millisecond || s.acked.Max() != 3*time.Millisecond || s.acked.Min() != 0 {
		t.Errorf("got %s to %s since sent, %s to %s since acknowledged", s.sent.Min(), s.sent.Max(), s.acked.Min(), s.acked.Max())
	}
}
