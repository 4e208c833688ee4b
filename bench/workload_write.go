package bench

import (
	"bytes"
	"fmt"
	"math/rand/v2"

	"github.com/valyala/fasthttp"
)

// NewPut returns a workload that replaces one document at a time with its next version. Each client
// has its own documents, so that the order of the versions is known.
func NewPut(docs *Documents, clients int) (*Workload, error) {
	return newWriting(docs, clients, "put", "", 100)
}

// NewMixed writes in writePercent of the operations, and reads any document in
// the others. A read must not miss a version that was acknowledged before it
// began, unless it is stale.
func NewMixed(docs *Documents, clients int, consistency string, writePercent int) (*Workload, error) {
	if err := checkWritePercent(writePercent); err != nil {
		return nil, err
	}
	return newWriting(docs, clients, "mixed", consistency, writePercent)
}

func checkWritePercent(percent int) error {
	if percent < 0 || percent > 100 {
		return fmt.Errorf("share of writes is %d %%, must be 0 to 100", percent)
	}
	return nil
}

func checkWriters(docs []*document, clients int) error {
	if len(docs) < clients {
		return fmt.Errorf("%d clients that write need as many documents, there are %d", clients, len(docs))
	}
	return nil
}

// ownDocuments returns the documents that only the given client writes.
func ownDocuments(docs []*document, client, clients int) []*document {
	var own []*document
	for i := client; i < len(docs); i += clients {
		own = append(own, docs[i])
	}
	return own
}

func newWriting(docs *Documents, clients int, name, consistency string, writePercent int) (*Workload, error) {
	query, err := consistencyQuery(consistency)
	if err != nil {
		return nil, err
	}
	if err := checkWriters(docs.docs, clients); err != nil {
		return nil, err
	}
	return &Workload{
		Name: name, Consistency: consistency,
		open: func(client int) operation {
			return &mixedOperation{
				read:         readOperation{docs: docs.docs, query: query, stale: consistency == "stale"},
				write:        putOperation{own: ownDocuments(docs.docs, client, clients)},
				random:       newRand(client),
				writePercent: writePercent,
			}
		},
		verify: docs.Verify,
	}, nil
}

// mixedOperation chooses between a read and a write.
type mixedOperation struct {
	read         readOperation
	write        putOperation
	random       *rand.Rand
	writePercent int
	writing      bool
}

func (o *mixedOperation) next(req *fasthttp.Request) {
	if o.writing = o.random.IntN(100) < o.writePercent; o.writing {
		o.write.next(req)
	} else {
		o.read.next(req, o.random)
	}
}

func (o *mixedOperation) check(resp *fasthttp.Response) error {
	if o.writing {
		return o.write.check(resp)
	}
	return o.read.check(resp)
}

// putOperation writes the documents of one client in turn.
type putOperation struct {
	own  []*document
	turn int
	doc  *document
	seq  uint64
	body []byte
}

func (o *putOperation) next(req *fasthttp.Request) {
	o.doc = o.own[o.turn%len(o.own)]
	o.turn++
	o.seq = o.doc.propose()
	o.body = o.doc.appendVersion(o.body[:0], o.seq)
	req.Header.SetMethod(fasthttp.MethodPut)
	req.Header.SetRequestURI(o.doc.path)
	req.Header.SetContentType("application/json")
	req.SetBodyRaw(o.body)
}

func (o *putOperation) check(resp *fasthttp.Response) error {
	if status := resp.StatusCode(); status != fasthttp.StatusOK && status != fasthttp.StatusCreated {
		return refusal("PUT "+o.doc.path, resp)
	}
	if err := checkPutAnswer(o.doc, resp.Body()); err != nil {
		return err
	}
	o.doc.acked.Store(o.seq)
	return nil
}

// checkPutAnswer checks that a put changed the document.
func checkPutAnswer(d *document, body []byte) error {
	rest, ok := bytes.CutPrefix(body, []byte(`{"id":"`))
	if ok {
		rest, ok = bytes.CutPrefix(rest, []byte(d.name))
	}
	if ok {
		rest, ok = bytes.CutPrefix(rest, []byte(`","status":"`))
	}
	if !ok || (!bytes.HasPrefix(rest, []byte("updated")) && !bytes.HasPrefix(rest, []byte("created"))) {
		return Wrongf("PUT "+d.path, "does not say that the package was stored: %s", Excerpt(body))
	}
	return nil
}

// readOperation reads any document while others write.
type readOperation struct {
	docs  []*document
	query string
	stale bool
	doc   *document
	uri   []byte
	// acked is the latest acknowledged version when the read began.
	acked uint64
}

func (o *readOperation) next(req *fasthttp.Request, random *rand.Rand) {
	o.doc = o.docs[random.IntN(len(o.docs))]
	o.acked = 0
	if !o.stale {
		o.acked = o.doc.acked.Load()
	}
	o.uri = append(append(o.uri[:0], o.doc.path...), o.query...)
	req.Reset()
	req.Header.SetRequestURIBytes(o.uri)
}

func (o *readOperation) check(resp *fasthttp.Response) error {
	if resp.StatusCode() != fasthttp.StatusOK {
		return refusal("GET "+o.doc.path, resp)
	}
	return o.doc.checkVersion(resp.Body(), o.acked)
}
