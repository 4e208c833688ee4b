package watch

import (
	"bytes"
	"strconv"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/storage"
)

// sharedEvent returns the encoding of an event that all watch streams share. (Streams that send summaries of
// deployments share a second encoding.) The first stream that needs the encoding creates it, and stores it in memo. The
// store's history of changes keeps the memo while the event is among the newest, and drops it with the event. The
// encoding begins with the line "id: INDEX", which a stream omits if it sends another change with the same log index
// next (see withoutID). The encoding does not depend on a stream's filter, so streams with different filters can share
// it.
//
// Sharing is safe because nothing writes to these bytes after memo.Keep has published them: streams hold references,
// and their connections only read. If the history drops an event while a stream is still writing it, that stream's
// reference keeps the bytes alive. A stream holds at most FlushBytes plus one event.
func sharedEvent(e storage.Event, memo *storage.Memo) []byte {
	if b := memo.Load(); b != nil {
		return b
	}
	return memo.Keep(appendEvent(make([]byte, 0, len(e.Document)+len(e.Key)+maxEventOverhead), e))
}

// maxEventOverhead is an upper bound for an event's size without its document and key, if the key needs no
// escapes.
const maxEventOverhead = 160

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
	b = web.AppendJSONString(b, e.Key, false)
	b = append(b, `,"document":`...)
	if e.Document == nil {
		b = append(b, "null"...)
	} else {
		// Remove the document's newlines, because a newline would end the event's data line. That is safe: in a stored
		// document, a newline is only white space between two JSON members.
		for line := range bytes.SplitSeq(e.Document, []byte{'\n'}) {
			b = append(b, line...)
		}
	}
	return append(b, "}\n\n"...)
}
