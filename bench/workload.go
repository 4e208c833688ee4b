package bench

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/valyala/fasthttp"
)

// Consistencies are the values of ?consistency=, strongest first.
var Consistencies = []string{"linearizable", "lease", "stale"}

// consistencyQuery returns the query to append to a path. Like real clients, it omits the default.
func consistencyQuery(consistency string) (string, error) {
	switch {
	case consistency == "" || consistency == Consistencies[0]:
		return "", nil
	case slices.Contains(Consistencies, consistency):
		return "?consistency=" + consistency, nil
	}
	return "", fmt.Errorf("consistency %q is not one of %s", consistency, strings.Join(Consistencies, ", "))
}

// operation is what one client of an HTTP workload repeats.
type operation interface {
	// next builds the request.
	next(req *fasthttp.Request)
	// check verifies the response.
	check(resp *fasthttp.Response) error
}

// Workload is a mix of HTTP operations over a set of documents.
type Workload struct {
	// Name and Consistency are for the report.
	Name        string
	Consistency string

	open   func(client int) operation
	verify func(ctx context.Context) error
	// answers returns all possible requests with their responses. It is nil if the responses
	// change, as they do with writes.
	answers func() []answer
}

// Subject turns the workload into a subject. Its clients are spread over addrs.
func (w *Workload) Subject(name string, addrs []string, timeout time.Duration, processes []Process) *Subject {
	labels := map[string]string{"workload": w.Name}
	if w.Consistency != "" {
		labels["consistency"] = w.Consistency
	}
	return &Subject{
		Name:   name,
		Labels: labels,
		Open: func(i int) Session {
			return &httpSession{Connection: NewConnection(addrs[i%len(addrs)], timeout), op: w.open(i)}
		},
		Verify:    w.verify,
		Processes: processes,
	}
}

// httpSession is a client of an HTTP workload.
type httpSession struct {
	*Connection
	op operation
}

func (s *httpSession) Do(ctx context.Context, began time.Time) error {
	s.op.next(&s.req)
	s.req.Header.SetHost(s.addr)
	if err := s.roundTrip(ctx, began); err != nil {
		return err
	}
	return s.op.check(&s.resp)
}

// newRand gives each client its own random sequence, which is the same in every turn.
func newRand(client int) *rand.Rand { return rand.New(rand.NewPCG(uint64(client), 0x6f707263)) }
