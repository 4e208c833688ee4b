package field

import (
	"maps"
	"slices"
	"time"
)

// Losses are what clients of a class have lost.
type Losses struct {
	// Objects that no data grid holds any more.
	Objects int `json:"objects"`
	// Writes that were acknowledged, and went with a data grid.
	Writes int `json:"writes"`
	// Reverted are objects that came back in an older state, since two data grids
	// held different ones when they began to exchange them.
	Reverted int `json:"reverted"`
}

// EndedGrid is a data grid that has ended with objects in it.
type EndedGrid struct {
	At      time.Time `json:"at"`
	Cluster string    `json:"cluster"`
	Unit    string    `json:"unit"`
	Pod     string    `json:"pod"`
	// Class is the collection, as PACKAGE.CLASS. Objects is how many it held, Lost
	// how many of these nobody else did.
	Class   string `json:"class"`
	Objects int    `json:"objects"`
	Lost    int    `json:"lost"`
}

// keptEnded is how many ended data grids are remembered.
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

// Ended returns the newest data grids that have ended with objects in them.
func (p *Platform) Ended() []EndedGrid {
	p.enter()
	defer p.mu.Unlock()
	return append([]EndedGrid{}, p.ended...)
}

// endGrid ends the data grid of a pod, and counts what goes with it.
func (c *Cluster) endGrid(ending *pod) {
	p := c.platform
	for _, s := range ending.grid {
		c.closeDisk(s)
		rest := slices.DeleteFunc(slices.Clone(p.grids[s.Name]), func(other *share) bool { return other == s })
		p.grids[s.Name] = rest
		if len(rest) == 0 {
			delete(p.grids, s.Name)
		}
		ended := EndedGrid{At: p.time, Cluster: c.name, Unit: text(ending.labels(), ownerLabel), Pod: ending.name, Class: s.Name}
		lost := p.lost[s.Name]
		for id, state := range s.objects {
			p.objects--
			objects, writes := lostWith(state, id, rest)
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
		// Of two in one cluster, the gateway goes on asking the one that is gone, if that was a peer.
		if !ending.early && ending.set.spec.env("OPRC_ZENOH_MODE") != "client" && slices.ContainsFunc(rest, func(other *share) bool { return other.cluster == c }) {
			c.blind[s.Name] = true
		}
	}
	ending.grid = nil
}

// lostWith counts what goes with a state of an object when only the rest is left.
func lostWith(state object, id string, rest []*share) (objects, writes int) {
	var best object
	for _, other := range rest {
		if theirs, held := other.objects[id]; held && theirs.last > best.last {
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
		return 0, 0 // gone, as it should be
	}
	return objects, max(1, state.writes-best.writes)
}
