package bench

import (
	"math/rand/v2"

	"github.com/valyala/fasthttp"
)

// puts returns a workload that replaces a random one of the first count packages with its next
// version. Each client has its own packages.
func (b *bulk) puts(count, clients int) *Workload {
	return &Workload{Name: "put", open: func(client int) operation {
		return &bulkPut{docs: b, random: newRand(client), client: client, clients: clients, count: count}
	}}
}

// gets returns a workload that reads a random one of the first count packages. A read must not miss
// a version that was acknowledged before it began.
func (b *bulk) gets(count int) *Workload {
	return &Workload{Name: "get", Consistency: Consistencies[0], open: func(client int) operation {
		return &bulkGet{docs: b, random: newRand(client), count: count}
	}}
}

type bulkPut struct {
	docs                   *bulk
	random                 *rand.Rand
	client, clients, count int

	i    int
	seq  uint32
	uri  []byte
	body []byte
}

// ownPackage picks a random package that belongs to client, out of the first count. Only that
// client writes it.
func ownPackage(random *rand.Rand, count, client, clients int) int {
	own := (count - client + clients - 1) / clients
	return client + clients*random.IntN(own)
}

func (o *bulkPut) next(req *fasthttp.Request) {
	o.i = ownPackage(o.random, o.count, o.client, o.clients)
	o.seq = o.docs.docs[o.i].proposed.Add(1)
	o.uri = o.docs.appendPath(o.uri[:0], o.i)
	o.body = o.docs.appendBody(o.body[:0], o.i, uint64(o.seq))
	setPut(req, o.uri, o.body)
}

// setPut makes req a PUT of a JSON document.
func setPut(req *fasthttp.Request, uri, body []byte) {
	req.Header.SetMethod(fasthttp.MethodPut)
	req.Header.SetRequestURIBytes(uri)
	req.Header.SetContentType("application/json")
	req.SetBodyRaw(body)
}

func (o *bulkPut) check(resp *fasthttp.Response) error {
	if err := o.docs.checkPut(o.i, resp); err != nil {
		return err
	}
	o.docs.docs[o.i].acked.Store(o.seq)
	return nil
}

type bulkGet struct {
	docs   *bulk
	random *rand.Rand
	count  int

	i     int
	acked uint32
	uri   []byte
}

func (o *bulkGet) next(req *fasthttp.Request) {
	o.i = o.random.IntN(o.count)
	o.acked = o.docs.docs[o.i].acked.Load()
	o.uri = o.docs.appendPath(o.uri[:0], o.i)
	req.Reset() // A client that also writes reuses the request for its puts.
	req.Header.SetRequestURIBytes(o.uri)
}

func (o *bulkGet) check(resp *fasthttp.Response) error {
	if resp.StatusCode() != fasthttp.StatusOK {
		return refusal("GET "+o.docs.path(o.i), resp)
	}
	return o.docs.check(o.i, resp.Body(), o.acked)
}
