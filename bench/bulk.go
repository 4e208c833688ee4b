package bench

import (
	"bytes"
	"context"
	"fmt"
	"strconv"
	"sync/atomic"

	"github.com/valyala/fasthttp"
)

// bulk is a large set of packages with the same shape. They differ only in name and version, both
// of fixed width, so each costs the load generator a few bytes and no time. Like Documents, it
// tracks which version of each was sent and which was acknowledged.
type bulk struct {
	prefix string
	size   int
	// forms are the packages without and with the second tag.
	forms [2]bulkForm
	docs  []bulkState
}

// bulkForm is package number 0 in one of the forms.
type bulkForm struct {
	*template
	// number is the offset of the package number in body.
	number int
}

// bulkState is the history of one package. Version 0 is none.
type bulkState struct{ proposed, acked atomic.Uint32 }

const (
	// Every package has one of two tags of equal length. Every fifth package has the second.
	bulkTag, bulkFifthTag = "bench", "fifth"
	bulkFifth             = 5
	// bulkWidth is the width of the number in a name.
	bulkWidth = 7
)

// newBulk returns a set of count packages of size bytes. It does no I/O.
func newBulk(prefix string, count, size int) (*bulk, error) {
	b := &bulk{prefix: prefix, size: size, docs: make([]bulkState, count)}
	for i := range b.forms {
		t, err := newTemplate(b.name(0), size)
		if err != nil {
			return nil, err
		}
		if i == 1 {
			t.body = bytes.Replace(t.body, []byte(`["`+bulkTag+`"]`), []byte(`["`+bulkFifthTag+`"]`), 1)
		}
		at := bytes.Index(t.body, []byte(`"name":"`+t.name+`"`))
		if at < 0 {
			return nil, fmt.Errorf("make document: has no name: %s", Excerpt(t.body))
		}
		b.forms[i] = bulkForm{template: t, number: at + len(`"name":"`) + len(prefix) + 1}
	}
	return b, nil
}

// name returns the name of package number i.
func (b *bulk) name(i int) string { return fmt.Sprintf("%s-%0*d", b.prefix, bulkWidth, i) }

// form returns the form of package number i.
func (b *bulk) form(i int) *bulkForm {
	if i%bulkFifth == 0 {
		return &b.forms[1]
	}
	return &b.forms[0]
}

// appendPath appends the path of package number i.
func (b *bulk) appendPath(dst []byte, i int) []byte {
	dst = append(append(dst, packagesPath...), '/')
	dst = append(append(dst, b.prefix...), "-0000000"...)
	putSequence(dst[len(dst)-bulkWidth:], uint64(i))
	return dst
}

func (b *bulk) path(i int) string { return string(b.appendPath(nil, i)) }

// appendBody appends version seq of package number i.
func (b *bulk) appendBody(dst []byte, i int, seq uint64) []byte {
	f, at := b.form(i), len(dst)
	dst = f.appendVersion(dst, seq)
	putSequence(dst[at+f.number:at+f.number+bulkWidth], uint64(i))
	return dst
}

// learn reads one package of each form, so that all can be recognized.
func (b *bulk) learn(ctx context.Context, c *Connection) error {
	for i := range min(2, len(b.docs)) {
		body, err := c.Call(ctx, fasthttp.MethodGet, b.path(i), nil)
		if err != nil {
			return err
		}
		f := b.form(i)
		t := &template{name: b.name(i), body: f.body, seq: f.seq}
		t.body = b.appendBody(nil, i, 0)
		if err := t.learn(body); err != nil {
			return Wrongf("GET "+b.path(i), "%v", err)
		}
		f.stored, f.storedSeq = t.stored, t.storedSeq
	}
	return nil
}

// recognise returns the version of package number i that a response holds. learn must have been
// called.
func (b *bulk) recognise(i int, answer []byte) (uint64, error) {
	const member = `"name":"`
	f := b.form(i)
	at := bytes.Index(answer, []byte(member))
	if at < 0 || len(answer)-at != len(f.stored) {
		return 0, fmt.Errorf("is not package %s: %s", b.name(i), Excerpt(answer))
	}
	got := answer[at:]
	number := len(member) + len(b.prefix) + 1
	if n, err := strconv.Atoi(string(got[number : number+bulkWidth])); err != nil || n != i {
		return 0, fmt.Errorf("is not package %s: %s", b.name(i), Excerpt(answer))
	}
	end := number + bulkWidth
	same := bytes.Equal(got[:number], f.stored[:number]) &&
		bytes.Equal(got[end:f.storedSeq], f.stored[end:f.storedSeq]) &&
		bytes.Equal(got[f.storedSeq+sequenceWidth:], f.stored[f.storedSeq+sequenceWidth:])
	if !same {
		return 0, fmt.Errorf("package %s is not what was stored: %s", b.name(i), Excerpt(answer))
	}
	return sequenceOf(got[f.storedSeq:])
}

// check verifies that a response holds a valid version of package number i. acked is the latest
// version that was acknowledged when the read began.
func (b *bulk) check(i int, answer []byte, acked uint32) error {
	seq, err := b.recognise(i, answer)
	if err != nil {
		return Wrongf("GET "+b.path(i), "%v", err)
	}
	if proposed := b.docs[i].proposed.Load(); seq < uint64(acked) || seq > uint64(proposed) {
		return Wrongf("GET "+b.path(i), "holds version %d, but %d was acknowledged before and %d is the newest", seq, acked, proposed)
	}
	return nil
}

// fill stores the first version of the packages numbered first to end-1.
func (b *bulk) fill(ctx context.Context, h *Host, addrs []string, first, end int) error {
	err := ForEach(ctx, addrs, h.Timeout(), end-first, func(c *Connection, i int) error { return b.store(ctx, c, first+i) })
	if err != nil {
		return fmt.Errorf("store packages: %w", err)
	}
	c := NewConnection(addrs[0], h.Timeout())
	defer c.Close()
	if err := b.learn(ctx, c); err != nil {
		return fmt.Errorf("read packages: %w", err)
	}
	return nil
}

// store stores the first version of package number i.
func (b *bulk) store(ctx context.Context, c *Connection, i int) error {
	b.docs[i].proposed.Store(1)
	answer, err := c.Call(ctx, fasthttp.MethodPut, b.path(i), b.appendBody(nil, i, 1))
	if err != nil {
		return err
	}
	if err := b.checkStored(i, answer); err != nil {
		return err
	}
	b.docs[i].acked.Store(1)
	return nil
}

// checkPut checks the response to a measured put of package number i.
func (b *bulk) checkPut(i int, resp *fasthttp.Response) error {
	if status := resp.StatusCode(); status != fasthttp.StatusOK && status != fasthttp.StatusCreated {
		return refusal("PUT "+b.path(i), resp)
	}
	return b.checkStored(i, resp.Body())
}

// checkStored checks that the response to a put reports success.
func (b *bulk) checkStored(i int, answer []byte) error {
	const id, status = `{"id":"`, `","status":"`
	rest, ok := bytes.CutPrefix(answer, []byte(id))
	number := len(b.prefix) + 1
	if !ok || len(rest) < number+bulkWidth+len(status) || !bytes.HasPrefix(rest, []byte(b.prefix)) {
		return Wrongf("PUT "+b.path(i), "does not say that the package was stored: %s", Excerpt(answer))
	}
	n, err := strconv.Atoi(string(rest[number : number+bulkWidth]))
	said, ok := bytes.CutPrefix(rest[number+bulkWidth:], []byte(status))
	if err != nil || n != i || !ok || !bytes.HasPrefix(said, []byte("updated")) && !bytes.HasPrefix(said, []byte("created")) {
		return Wrongf("PUT "+b.path(i), "does not say that the package was stored: %s", Excerpt(answer))
	}
	return nil
}

// verify reads packages from every server and compares them with what was acknowledged. Of the
// first count packages, it reads all that were rewritten and every step-th of the others. There
// must be no concurrent writes.
func (b *bulk) verify(ctx context.Context, h *Host, addrs []string, count, step int) error {
	return b.readBack(ctx, h, addrs, count, step, b.check)
}

// readBack is verify with another check of each response.
func (b *bulk) readBack(ctx context.Context, h *Host, addrs []string, count, step int, check func(i int, answer []byte, acked uint32) error) error {
	for _, addr := range addrs {
		err := ForEach(ctx, []string{addr}, h.Timeout(), count, func(c *Connection, i int) error {
			acked := b.docs[i].acked.Load()
			if acked <= 1 && i%step != 0 {
				return nil
			}
			body, err := c.Call(ctx, fasthttp.MethodGet, b.path(i), nil)
			if err != nil {
				return err
			}
			return check(i, body, acked)
		})
		if err != nil {
			return fmt.Errorf("read back from %s: %w", addr, err)
		}
	}
	return nil
}
