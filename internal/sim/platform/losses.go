package platform

import (
	"maps"
	"slices"
	"time"
)

// Losses counts the data of a class that the simulated platform has lost.
type Losses struct {
	// Objects counts the objects that no data grid holds any more.
	Objects int `json:"objects"`
	// Writes counts the writes that were acknowledged and then lost with a data grid.
	Writes int `json:"writes"`
	// Reverted counts objects that went back to an older state, because two data grids held
	// different states when they began to exchange objects.
	Reverted int `json:"reverted"`
}

// EndedGrid is a data grid that stopped while it held objects.
type EndedGrid struct {
	At      time.Time `json:"at"`
	Cluster string    `json:"cluster"`
	Unit    string    `json:"unit"`
	Pod     string    `json:"pod"`
	// Class is the collection, as PACKAGE.CLASS. Objects is how many objects it held, and Lost is
	// how many of them no other data grid held.
	Class   string `json:"class"`
	Objects int    `json:"objects"`
	Lost    int    `json:"lost"`
}

// keptEnded is how many stopped data grids are remembered.
const keptEnded = 1000

// Lost returns what a class (PACKAGE.CLASS) has lost in all clusters.
func (p *Platform) Lost(class string) Losses {
	p.enter()
	defer p.mu.Unlock()
	return p.lost[class]
}

// AllLost returns what was lost, by class.
func (p *Platform) AllLost() map[string]Losses {
	p.enter()
	defer p.mu.Unlock()
	return maps.Clone(p.lost)
}

// EndedGrids returns the most recent data grids that stopped while they held objects.
func (p *Platform) EndedGrids() []EndedGrid {
	p.enter()
	defer p.mu.Unlock()
	return append([]EndedGrid{}, p.ended...)
}

// endGrid stops the data grid of a pod and counts what is lost with it.
func (c *Cluster) endGrid(ending *pod) {
	p := c.platform
	for _, s := range ending.grid {
		if ending.claim != nil && !ending.deleted.IsZero() {
			ending.stopped = append(ending.stopped, s.frozen())
		}
		c.closeDisk(s)
		rest := slices.DeleteFunc(slices.Clone(p.grids[s.Name]), func(other *gridCollection) bool { return other == s })
		p.grids[s.Name] = rest
		if len(rest) == 0 {
			delete(p.grids, s.Name)
		}
		ended := EndedGrid{At: p.time, Cluster: c.name, Unit: text(ending.labels(), ownerLabel), Pod: ending.name, Class: s.Name}
		lost := p.lost[s.Name]
		for _, other := range rest {
			delete(other.unsent, s)
		}
		for at, state := range s.objects {
			p.forget(s, at)
			objects, writes := lostWith(state, at, rest)
			lost.Objects += objects
			lost.Writes += writes
			ended.Lost += objects
			if !state.deleted {
				ended.Objects++
			}
		}
		if ended.Objects > 0 {
			p.lost[s.Name] = lost
			p.ended = append(p.ended, ended)
			p.ended = p.ended[max(0, len(p.ended)-keptEnded):]
		}
		// Reproduce a bug of the real gateway. If the cluster had two data grids for the class, and the one that stops
		// was in peer mode of Zenoh (the platform's messaging layer), the gateway keeps querying the stopped one.
		wasPeer := ending.set.spec.env("OPRC_ZENOH_MODE") != "client" && !ending.set.spec.isIsolated()
		if !ending.early && wasPeer && slices.ContainsFunc(rest, func(other *gridCollection) bool { return other.cluster == c }) {
			c.staleRoutes[s.Name] = true
		}
	}
	if ending.gridEnded != nil {
		close(ending.gridEnded)
	}
	ending.grid, ending.gridEnded = nil, nil
}

// lostWith is called for each object of a data grid that stops. state is that data grid's copy of the object, and rest
// holds the remaining data grids. It returns how many objects (0 or 1) and writes are lost because none of the
// remaining data grids has them.
func lostWith(state object, at address, rest []*gridCollection) (objects, writes int) {
	var best object
	for _, other := range rest {
		if theirs, held := other.objects[at]; held && theirs.last > best.last {
			best = theirs
		}
	}
	if best.last >= state.last {
		return 0, 0
	}
	if best.last == 0 && !state.deleted {
		objects = 1
	}
	if best.last == 0 && state.deleted {
		return 0, 0 // it was deleted, so nothing is lost
	}
	return objects, max(1, state.writes-best.writes)
}

// frozen returns a copy of a collection that keeps its objects when the data grid stops.
func (s *gridCollection) frozen() *gridCollection {
	kept := *s
	kept.objects = maps.Clone(s.objects)
	return &kept
}
