package platform

import (
	"maps"
	"slices"
)

// Limits on what data grids hold, across all clusters.
const (
	maxObjects = 500_000
	maxData    = 4 << 10
)

// Gateway is how clients reach the objects of a cluster, by class (PACKAGE.CLASS).
type Gateway struct{ cluster *Cluster }

// Gateway returns the cluster's gateway.
func (c *Cluster) Gateway() Gateway { return Gateway{c} }

// Answer is a function's response. It identifies the function that responded.
type Answer struct {
	Cluster string `json:"cluster"`
	Unit    string `json:"unit"`
	// Image is the image of a container, or the URL of a module.
	Image string `json:"image"`
}

// route picks the data grid for a query about an object. It prefers a data grid in this cluster,
// even one that has just started and has no objects yet, and then the oldest.
func (g Gateway) route(class, id string) (*share, error) {
	if g.cluster.blind[class] {
		return nil, unreachable("%s: the gateway asks a data grid that is gone", class)
	}
	var best *share
	for _, s := range g.cluster.platform.grids[class] {
		if len(s.shards[s.partition(id)]) > 0 && (best == nil || s.cluster == g.cluster && best.cluster != g.cluster) {
			best = s
		}
	}
	if best == nil {
		return nil, unreachable("%s: no data grid answers", class)
	}
	return best, nil
}

// Put writes an object.
func (g Gateway) Put(class, id string, data []byte) error {
	return g.write(class, id, data, false, false)
}

// Update writes an object that exists.
func (g Gateway) Update(class, id string, data []byte) error {
	return g.write(class, id, data, false, true)
}

// Delete removes an object.
func (g Gateway) Delete(class, id string) error { return g.write(class, id, nil, true, true) }

func (g Gateway) write(class, id string, data []byte, deletes, exists bool) error {
	p := g.cluster.platform
	p.enter()
	defer p.mu.Unlock()
	s, err := g.route(class, id)
	if err != nil {
		return err
	}
	present, held := s.objects[id]
	switch held = held && !present.deleted; {
	case exists && !held:
		return notFound("%s: there is no object %q", class, id)
	case id == "":
		return badRequest("an object needs an id")
	case len(data) > maxData || !held && p.objects >= maxObjects:
		return &Refusal{Status: 507, Reason: "InsufficientStorage", Message: "that is more than the simulated data grids hold"}
	}
	p.write(s, id, slices.Clone(data), deletes)
	return nil
}

// Get reads an object.
func (g Gateway) Get(class, id string) ([]byte, error) {
	g.cluster.platform.enter()
	defer g.cluster.platform.mu.Unlock()
	s, err := g.route(class, id)
	if err != nil {
		return nil, err
	}
	state, held := s.objects[id]
	if !held || state.deleted {
		return nil, notFound("%s: there is no object %q", class, id)
	}
	return slices.Clone(state.data), nil
}

// List returns the ids of a class's objects, sorted. A data grid that assigned its own shards lists
// each object once for every shard that it has of the partition.
func (g Gateway) List(class string) ([]string, error) {
	p := g.cluster.platform
	p.enter()
	defer p.mu.Unlock()
	if _, err := g.route(class, ""); err != nil && (g.cluster.blind[class] || len(p.grids[class]) == 0) {
		return nil, err
	}
	ids, seen := []string{}, map[string]bool{}
	for _, holder := range p.grids[class] {
		for id := range holder.objects {
			if seen[id] {
				continue
			}
			seen[id] = true
			s, err := g.route(class, id)
			if err != nil {
				return nil, err
			}
			if state, held := s.objects[id]; held && !state.deleted {
				for range s.shards[s.partition(id)] {
					ids = append(ids, id)
				}
			}
		}
	}
	slices.Sort(ids)
	return ids, nil
}

// Invoke calls a function of a class, by its binding, on an object.
func (g Gateway) Invoke(class, id, binding string) (Answer, error) {
	p := g.cluster.platform
	p.enter()
	defer p.mu.Unlock()
	s, err := g.route(class, id)
	if err != nil {
		return Answer{}, err
	}
	for _, other := range p.grids[class] {
		if !other.pod.deleted.IsZero() {
			return Answer{}, unreachable("%s: data grid %s is to end and takes invocations all the same", class, other.pod.name)
		}
	}
	i := slices.IndexFunc(s.Invocations.Routes, func(r route) bool { return r.binding == binding })
	if i < 0 {
		return Answer{}, notFound("%s: no function is bound to %q", class, binding)
	}
	switch r := s.Invocations.Routes[i]; {
	case s.lacksModule(s.partition(id), r):
		return Answer{}, unreachable("%s: WASM module not loaded for fn_id=%s", class, binding)
	case r.module != "":
		return Answer{Cluster: s.cluster.name, Unit: text(s.pod.labels(), ownerLabel), Image: r.module}, nil
	}
	service := serviceOf(s.Invocations.Routes[i].url)
	called := s.cluster.answering(service)
	if called == nil {
		return Answer{}, unreachable("%s: function %s does not answer", class, service)
	}
	s.cluster.log(called, "invoked %q on object %q", binding, id)
	return Answer{Cluster: s.cluster.name, Unit: text(called.labels(), ownerLabel), Image: called.image}, nil
}

// Restart restarts the gateway, which then rediscovers the data grids.
func (g Gateway) Restart() {
	g.cluster.platform.enter()
	defer g.cluster.platform.mu.Unlock()
	clear(g.cluster.blind)
}

// Blind returns the classes that the gateway cannot reach until it is restarted.
func (g Gateway) Blind() []string {
	g.cluster.platform.enter()
	defer g.cluster.platform.mu.Unlock()
	return slices.Sorted(maps.Keys(g.cluster.blind))
}
