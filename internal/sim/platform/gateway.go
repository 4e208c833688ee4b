package platform

import (
	"maps"
	"slices"
)

// dataKey is the entry that Put writes and Get reads.
const dataKey = "data"

// Gateway is how clients reach the objects of a cluster, by class (PACKAGE.CLASS). Only the method Shard takes a
// partition. The other methods find the partition themselves; see locate.
type Gateway struct{ cluster *Cluster }

// Gateway returns the cluster's gateway.
func (c *Cluster) Gateway() Gateway { return Gateway{c} }

// FunctionResponse is a simulated function's response. It identifies the function that responded.
type FunctionResponse struct {
	Cluster string `json:"cluster"`
	Unit    string `json:"unit"`
	// Image is the image of a container, or the URL of a module.
	Image string `json:"image"`
	// Secrets names the Secrets that the container read when it started, in order and separated by
	// spaces. NAME#2 is a Secret that had been rotated twice by then.
	Secrets string `json:"secrets,omitempty"`
}

// locate returns the address of an object. Its partition is the lowest one that already has the id, or else is chosen
// by the id's hash.
func (g Gateway) locate(class, id string) address {
	var picked uint32
	var known []uint32
	for _, s := range g.cluster.platform.grids[class] {
		picked = s.partition(id)
		for partition := range s.ids {
			if _, held := s.objects[address{partition, id}]; held {
				known = append(known, partition)
			}
		}
	}
	if len(known) > 0 {
		picked = slices.Min(known)
	}
	return address{picked, id}
}

// route picks the data grid for a query about a partition. It prefers a data grid in this cluster,
// even one that has just started and has no objects yet, and then the oldest.
func (g Gateway) route(class string, partition uint32) (*gridCollection, error) {
	if g.cluster.staleRoutes[class] {
		return nil, unreachable("%s: the gateway asks a data grid that is gone", class)
	}
	var best *gridCollection
	for _, s := range g.cluster.platform.grids[class] {
		if len(s.shards[partition]) > 0 && (best == nil || s.cluster == g.cluster && best.cluster != g.cluster) {
			best = s
		}
	}
	if best == nil {
		return nil, unreachable("%s: no data grid answers", class)
	}
	return best, nil
}

// on calls fn with the platform locked, and with the state of an object, which may not exist.
func (g Gateway) on(class, id string, fn func(s *gridCollection, at address, state object) error) error {
	id, err := normalID(id)
	if err != nil {
		return err
	}
	g.cluster.platform.enter()
	defer g.cluster.platform.mu.Unlock()
	at := g.locate(class, id)
	s, err := g.route(class, at.partition)
	if err != nil {
		return err
	}
	return fn(s, at, s.objects[at])
}

// onVisible is like the method on, but fails if the object does not exist or was deleted.
func (g Gateway) onVisible(class, id string, fn func(s *gridCollection, at address, state object) error) error {
	return g.on(class, id, func(s *gridCollection, at address, state object) error {
		if !state.visible() {
			return notFound("%s: there is no object %q", class, id)
		}
		return fn(s, at, state)
	})
}

func (g Gateway) putting(data []byte) func(s *gridCollection, at address, state object) error {
	return func(s *gridCollection, at address, state object) error {
		return g.cluster.platform.write(s, at, state.with(Entry{Key: dataKey, Data: slices.Clone(data)}))
	}
}

// Put writes the entry "data" of an object.
func (g Gateway) Put(class, id string, data []byte) error { return g.on(class, id, g.putting(data)) }

// Update is like Put, but fails if the object does not exist.
func (g Gateway) Update(class, id string, data []byte) error {
	return g.onVisible(class, id, g.putting(data))
}

// Delete marks an object as deleted. As on the real platform, later writes to its id don't make it visible again.
func (g Gateway) Delete(class, id string) error {
	return g.onVisible(class, id, func(s *gridCollection, at address, state object) error {
		return g.cluster.platform.write(s, at, state.hidden())
	})
}

// Get reads the entry "data" of an object, or nil if it has none.
func (g Gateway) Get(class, id string) (data []byte, err error) {
	err = g.onVisible(class, id, func(_ *gridCollection, _ address, state object) error {
		entry, _ := state.Entry(dataKey)
		data = slices.Clone(entry.Data)
		return nil
	})
	return data, err
}

// List returns the ids of a class's objects, sorted. An id may appear several times: a data grid that was given no
// shard assignments may create several shards for one partition, and then lists each object once per shard.
func (g Gateway) List(class string) ([]string, error) {
	p := g.cluster.platform
	p.enter()
	defer p.mu.Unlock()
	if _, err := g.route(class, 0); err != nil && (g.cluster.staleRoutes[class] || len(p.grids[class]) == 0) {
		return nil, err
	}
	ids, seen := []string{}, map[address]bool{}
	for _, holder := range p.grids[class] {
		for at := range holder.objects {
			if seen[at] {
				continue
			}
			seen[at] = true
			s, err := g.route(class, at.partition)
			if err != nil {
				return nil, err
			}
			if s.objects[at].visible() {
				for range s.shards[at.partition] {
					ids = append(ids, at.id)
				}
			}
		}
	}
	slices.Sort(ids)
	return ids, nil
}

// Invoke calls a function of a class on an object. binding is the method name under which the class binds the function.
func (g Gateway) Invoke(class, id, binding string) (FunctionResponse, error) {
	p := g.cluster.platform
	p.enter()
	defer p.mu.Unlock()
	partition := g.locate(class, id).partition
	s, err := g.route(class, partition)
	if err != nil {
		return FunctionResponse{}, err
	}
	for _, other := range p.grids[class] {
		if !other.pod.deleted.IsZero() {
			return FunctionResponse{}, unreachable("%s: data grid %s is to end and takes invocations all the same", class, other.pod.name)
		}
	}
	i := slices.IndexFunc(s.Invocations.Routes, func(r route) bool { return r.binding == binding })
	if i < 0 {
		return FunctionResponse{}, notFound("%s: no function is bound to %q", class, binding)
	}
	switch r := s.Invocations.Routes[i]; {
	case s.lacksModule(partition, r):
		return FunctionResponse{}, unreachable("%s: WASM module not loaded for fn_id=%s", class, binding)
	case r.module != "":
		return FunctionResponse{Cluster: s.cluster.name, Unit: text(s.pod.labels(), ownerLabel), Image: r.module}, nil
	}
	service := serviceOf(s.Invocations.Routes[i].url)
	called := s.cluster.answering(service)
	if called == nil {
		return FunctionResponse{}, unreachable("%s: function %s does not answer", class, service)
	}
	s.cluster.log(called, "invoked %q on object %q", binding, id)
	return FunctionResponse{Cluster: s.cluster.name, Unit: text(called.labels(), ownerLabel), Image: called.image, Secrets: called.secrets}, nil
}

// Restart restarts the gateway, which then rediscovers the data grids.
func (g Gateway) Restart() {
	g.cluster.platform.enter()
	defer g.cluster.platform.mu.Unlock()
	clear(g.cluster.staleRoutes)
	g.cluster.touch(g.cluster.services[0])
}

// LoseRoute makes the gateway unable to reach a class until it is restarted.
func (g Gateway) LoseRoute(class string) {
	g.cluster.platform.enter()
	defer g.cluster.platform.mu.Unlock()
	g.cluster.staleRoutes[class] = true
}

// UnreachableClasses returns the classes that the gateway cannot reach until it is restarted.
func (g Gateway) UnreachableClasses() []string {
	g.cluster.platform.enter()
	defer g.cluster.platform.mu.Unlock()
	return slices.Sorted(maps.Keys(g.cluster.staleRoutes))
}
