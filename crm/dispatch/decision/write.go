package decision

import (
	"maps"
	"slices"

	"github.com/oprc/oprc-pm/storage"
)

// Write holds the content of one Raft command: what to record about a single deployment, or about each member of a
// group of deployments that are released together.
type Write []storage.RecordUnitStatus

// Command returns the write as a command.
func (w Write) Command() storage.Command {
	if len(w) == 1 {
		return w[0]
	}
	return storage.RecordGroup{Members: w}
}

// guards returns a write that changes nothing, and is rejected if a member has changed.
func (g Group) guards() Write {
	w := make(Write, len(g))
	for i := range g {
		w[i] = g[i].guard()
	}
	return w
}

// Writes returns the commands that record the members' decisions, in order. There are none if all is recorded already.
func (g Group) Writes(decisions []Decision) (writes []Write) {
	amended := map[uint64]Write{}
	whole := make(Write, len(g))
	for i, d := range decisions {
		for j, r := range d.AmendedRevisions {
			if amended[r.Revision] == nil {
				amended[r.Revision] = g.guards()
			}
			amended[r.Revision][i].Revision = &d.AmendedRevisions[j]
		}
		whole[i] = g[i].command(d)
	}
	for _, number := range slices.Sorted(maps.Keys(amended)) {
		writes = append(writes, amended[number])
	}
	if !slices.ContainsFunc(whole, changesAnything) {
		return writes
	}
	// The deployment's status records that a restore of the state, or a user's override of a failed verification, has
	// been handled. So the status must not be written before the unit records that result from that restore or
	// override.
	verifies := g.any(func(in Input) bool { return in.Stored.WasRestored() || in.Stored.Deployment.IsOverridden() })
	return append(writes, whole.split(verifies)...)
}

func changesAnything(c storage.RecordUnitStatus) bool {
	return len(c.Put)+len(c.Remove)+len(c.Events) > 0 || c.Observed != nil || c.Revision != nil || c.Forget
}

// maxRecords limits the unit records per command. A log entry has a size limit, and a deployment
// may have more units than fit into one.
const maxRecords = 500

// split cuts a write into parts of at most maxRecords unit records. The records of one cluster stay in one part, so no
// crash leaves a site with a release for only some members of a group. An interruption between two parts is harmless:
// the next reconcile writes the rest.
//
// The status of a single deployment goes into the last part. A group's revisions may fill a whole log entry, so they
// and the statuses get a part of their own. That part comes first, unless statusLast is set.
func (w Write) split(statusLast bool) []Write {
	partOf, count := w.partsByCluster()
	headIsAlone := len(w) > 1 && slices.ContainsFunc(w, func(c storage.RecordUnitStatus) bool { return c.Revision != nil })
	parts := make([]Write, count)
	for p := range parts {
		for _, c := range w {
			parts[p] = append(parts[p], storage.RecordUnitStatus{Deployment: c.Deployment, Generation: c.Generation, Created: c.Created})
		}
	}
	head := slices.Clone(w)
	for i, c := range w {
		for _, u := range c.Put {
			part := &parts[partOf[u.Cluster]][i]
			part.Put = append(part.Put, u)
		}
		for _, ref := range c.Remove {
			part := &parts[partOf[ref.Cluster]][i]
			part.Remove = append(part.Remove, ref)
		}
		head[i].Put, head[i].Remove = nil, nil
	}
	switch {
	case count == 0, headIsAlone && statusLast:
		return append(parts, head)
	case headIsAlone:
		return append([]Write{head}, parts...)
	}
	for i, last := range parts[count-1] {
		head[i].Put, head[i].Remove = last.Put, last.Remove
	}
	return append(parts[:count-1], head)
}

// partsByCluster returns the part that each cluster's records belong to, and the number of parts.
func (w Write) partsByCluster() (partOf map[string]int, count int) {
	records := map[string]int{}
	for _, c := range w {
		for i := range c.Put {
			records[c.Put[i].Cluster]++
		}
		for _, ref := range c.Remove {
			records[ref.Cluster]++
		}
	}
	partOf, room := make(map[string]int, len(records)), 0
	for _, cluster := range slices.Sorted(maps.Keys(records)) {
		if records[cluster] > room {
			count, room = count+1, maxRecords
		}
		partOf[cluster], room = count-1, room-records[cluster]
	}
	return partOf, count
}
