package bench

import (
	"bytes"
	"math/rand/v2"

	"github.com/valyala/fasthttp"
)

// NewGet returns a read-only workload that reads one random document at a time. Every response must
// match the bytes from when the set was settled.
func NewGet(docs *Documents, consistency string) (*Workload, error) {
	query, err := consistencyQuery(consistency)
	if err != nil {
		return nil, err
	}
	return &Workload{
		Name: "get", Consistency: consistency,
		open: func(client int) operation {
			return &getOperation{docs: docs.docs, query: query, random: newRand(client)}
		},
		answers: func() []answer { return docs.answers(query) },
	}, nil
}

// answers returns the GET responses of the documents.
func (s *Documents) answers(query string) []answer {
	answers := make([]answer, len(s.docs))
	for i, d := range s.docs {
		answers[i] = d.answer
		answers[i].URI += query
	}
	return answers
}

type getOperation struct {
	docs   []*document
	query  string
	random *rand.Rand
	doc    *document
	uri    []byte
}

func (o *getOperation) next(req *fasthttp.Request) {
	o.doc = o.docs[o.random.IntN(len(o.docs))]
	o.uri = append(append(o.uri[:0], o.doc.path...), o.query...)
	req.Header.SetRequestURIBytes(o.uri)
}

func (o *getOperation) check(resp *fasthttp.Response) error {
	if resp.StatusCode() != fasthttp.StatusOK {
		return refusal("GET "+o.doc.path, resp)
	}
	if !bytes.Equal(resp.Body(), o.doc.answer.Body) {
		return Wrongf("GET "+o.doc.path, "not the bytes that are stored: %s", Excerpt(resp.Body()))
	}
	return nil
}
