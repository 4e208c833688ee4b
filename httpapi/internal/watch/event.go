package watch

import (
	"bytes"
	"strconv"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/storage"
)

// sharedEvent returns an event in the encoding that all streams send, or all streams that show
// summaries. The first stream that needs it encodes it. The history keeps the encoding while the
// event is among the newest, and drops it with the event. It begins with the id line, which a
// stream omits if it sends another change with the same index next (see withoutID). The encoding
// does not depend on a stream's filter, so streams of different kinds share it.
//
// Sharing is safe because nothing writes to these bytes after Keep has published them: streams hold
// references, and their connections only read. If the history drops an event while a stream is
// still writing it, that stream keeps it alive. A stream holds at most FlushBytes plus one event.
func sharedEvent(e storage.Event, memo *storage.Memo) []byte {
	if b := memo.Load(); b != nil {
		return b
	}
	return memo.Keep(appendEvent(make([]byte, 0, len(e.Document)+len(e.Key)+eventText), e))
}

// eventText is an upper bound for an event's size without its document and key, if the key needs no
// escapes.
const eventText = 160

// withoutID cuts the id line off an encoded event.
func withoutID(b []byte) []byte { return b[bytes.IndexByte(b, '\n')+1:] }

func appendEvent(b []byte, e storage.Event) []byte {
	b = append(b, "id: "...)
	b = strconv.AppendUint(b, e.Index, 10)
	b = append(b, "\nevent: "...)
	b = append(b, e.Type...)
	b = append(b, "\ndata: {\"index\":"...)
	b = strconv.AppendUint(b, e.Index, 10)
	b = append(b, `,"type":"`...)
	b = append(b, e.Type...)
	b = append(b, `","kind":"`...)
	b = append(b, e.Kind...)
	b = append(b, `","key":`...)
	b = web.AppendText(b, e.Key, false)
	b = append(b, `,"document":`...)
	if e.Document == nil {
		b = append(b, "null"...)
	} else {
		// A newline would end the data line. In a stored document it is only
		// white space between two members.
		for line := range bytes.SplitSeq(e.Document, []byte{'\n'}) {
			b = append(b, line...)
		}
	}
	return append(b, "}\n\n"...)
}
