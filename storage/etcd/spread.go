package etcd

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc/balancer"
	"google.golang.org/grpc/balancer/base"
	"google.golang.org/grpc/resolver"
)

// Requests are spread over all working members. The transport's own balancer uses every connected
// member, and a member that hangs stays connected. The sentry checks which members work; see
// sentry.go.

const (
	spreadName   = "working_members"
	spreadConfig = `{"loadBalancingConfig": [{"` + spreadName + `": {}}]}`
)

// The transport selects balancers by registered name only.
func init() { balancer.Register(spreadBuilder{}) }

// spreadBuilder creates a spread for each client.
type spreadBuilder struct{}

// Name implements balancer.Builder.
func (spreadBuilder) Name() string { return spreadName }

// Build implements balancer.Builder.
func (spreadBuilder) Build(cc balancer.ClientConn, opts balancer.BuildOptions) balancer.Balancer {
	return &spread{base.NewBalancerBuilder(spreadName, &endpoints{}, base.Config{}).Build(cc, opts)}
}

// spread keeps a connection to each endpoint.
type spread struct{ balancer.Balancer }

// UpdateClientConnState implements balancer.Balancer. The embedded balancer expects addresses, but
// etcd's client provides endpoints.
func (s *spread) UpdateClientConnState(state balancer.ClientConnState) error {
	var addresses []resolver.Address
	for _, e := range state.ResolverState.Endpoints {
		addresses = append(addresses, e.Addresses...)
	}
	state.ResolverState.Addresses = addresses
	return s.Balancer.UpdateClientConnState(state)
}

// endpoint is a member of etcd, for as long as one connection to it lasts.
type endpoint struct {
	conn balancer.SubConn
	addr string
	// works is true if it answered the last probe.
	works atomic.Bool
	// used is true if requests were sent to it.
	used atomic.Bool
}

// endpoints holds the connected endpoints. Build is called by one goroutine at a time.
type endpoints struct {
	ready []*endpoint
	turn  atomic.Uint32
}

// Build implements base.PickerBuilder.
func (e *endpoints) Build(info base.PickerBuildInfo) balancer.Picker {
	var ready []*endpoint
	for _, one := range e.ready {
		if _, still := info.ReadySCs[one.conn]; still {
			ready = append(ready, one)
			delete(info.ReadySCs, one.conn)
		}
	}
	for conn, about := range info.ReadySCs {
		ready = append(ready, &endpoint{conn: conn, addr: about.Address.Addr})
	}
	e.ready = ready
	return &picker{endpoints: ready, turn: &e.turn}
}

// picker chooses the member for a request.
type picker struct {
	endpoints []*endpoint
	turn      *atomic.Uint32
}

// Pick implements balancer.Picker.
func (p *picker) Pick(info balancer.PickInfo) (balancer.PickResult, error) {
	if q, asking := info.Ctx.Value(probeKey{}).(*probe); asking {
		return q.pick(p.endpoints)
	}
	if len(p.endpoints) == 0 {
		return balancer.PickResult{}, balancer.ErrNoSubConnAvailable
	}
	e := p.next()
	if !e.used.Load() {
		e.used.Store(true)
	}
	return balancer.PickResult{SubConn: e.conn}, nil
}

// next returns the next member in rotation: a working one if there is any, and otherwise one that
// has not been tried yet.
func (p *picker) next() *endpoint {
	turn, working := int(p.turn.Add(1)), 0
	for _, e := range p.endpoints {
		if e.works.Load() {
			working++
		}
	}
	if working > 0 {
		at := turn % working
		for _, e := range p.endpoints {
			if !e.works.Load() {
				continue
			}
			if at == 0 {
				return e
			}
			at--
		}
	}
	for _, e := range p.endpoints {
		if !e.used.Load() {
			return e
		}
	}
	return p.endpoints[turn%len(p.endpoints)]
}

// round is one probe to each member.
type round struct {
	mu    sync.Mutex // guards asked
	asked []*endpoint
}

// probe is a test request. It goes to a member that has not been asked in this round, and sticks to
// that member.
type probe struct {
	round *round
	to    *endpoint // nil until one is found
}

// probeKey is the context key for a request's probe.
type probeKey struct{}

var errNobodyToAsk = errors.New("all members that are connected were asked")

func (p *probe) pick(ready []*endpoint) (balancer.PickResult, error) {
	p.round.mu.Lock()
	defer p.round.mu.Unlock()
	for _, e := range ready {
		if p.to == nil && !slices.Contains(p.round.asked, e) {
			p.to = e
			p.round.asked = append(p.round.asked, e)
		}
		if p.to == e {
			return balancer.PickResult{SubConn: e.conn}, nil
		}
	}
	return balancer.PickResult{}, errNobodyToAsk
}
