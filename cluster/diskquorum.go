package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// runDisks monitors the voters' disks on the leader. It refuses writes while the leader or a
// majority could not store them, and records events about disks that are short of space.
func (n *Node) runDisks(ctx context.Context, _ uint64) {
	defer n.setRefusal(nil, nil)
	timer := time.NewTimer(0)
	defer timer.Stop()
	told := make(map[string]diskState)
	for {
		select {
		case <-timer.C:
		case <-ctx.Done():
			return
		}
		n.compareDisks(ctx, told)
		pause := n.disk.interval()
		if n.disk.blocksWrites() {
			pause = min(pause, shortInterval)
		}
		timer.Reset(pause)
	}
}

// votersDisk is the disk status that a voter reported, if any.
type votersDisk struct {
	id, name string
	own      bool
	known    bool
	peerDisk
}

func (n *Node) compareDisks(ctx context.Context, told map[string]diskState) {
	disks := n.votersDisks(ctx)
	if ctx.Err() != nil {
		return
	}
	refusal := refusalOf(disks)
	if before := n.disk.refusal.Load(); before == nil && refusal != nil {
		n.logger.Error("writes are refused until they can be stored", "why", *refusal)
	} else if before != nil && refusal == nil {
		n.logger.Info("writes are accepted again")
	}
	n.setRefusal(refusal, stallOf(disks))
	n.recordDisks(ctx, disks, told)
	if to := n.roomier(disks); refusal != nil && to != "" {
		n.logger.Warn("handing leadership over to a node that has space", "to", n.memberName(to))
		n.wg.Go(func() { // outside the leader run, which the handover stops
			ctx, cancel := context.WithTimeout(n.ctx, n.cfg.DefaultTimeout)
			defer cancel()
			if err := n.transferHere(ctx, to); err != nil {
				n.logger.Warn("leadership was not handed over", "err", err)
			}
		})
	}
}

// blocksWrites reports whether this leader has found that the voters' disks take no writes.
func (g *diskGuard) blocksWrites() bool { return g.refusal.Load() != nil || g.stall.Load() != nil }

// setRefusal sets the reasons for which writes are refused or hang, and lets the followers know whether there is one.
func (n *Node) setRefusal(refusal, stall *string) {
	before := n.disk.blocksWrites()
	n.disk.refusal.Store(refusal)
	n.disk.stall.Store(stall)
	if before != n.disk.blocksWrites() {
		n.tellGossip()
	}
}

// writeRefusal returns why the leader refuses writes, as far as this node knows, or "". It does not block.
func (n *Node) writeRefusal() string {
	if refusal := cmp.Or(n.disk.refusal.Load(), n.disk.stall.Load()); refusal != nil {
		return strings.TrimSuffix(*refusal, nothingChanged)
	}
	if leader, known := n.gossip.member(n.leaderID()); known && leader.RefusesWrites {
		return "the disks of the leader or of most nodes can't store them; oprc-pm cluster health names those nodes"
	}
	return ""
}

// nothingChanged ends the message with which a write is refused.
const nothingChanged = "; nothing was changed"

func (n *Node) votersDisks(ctx context.Context) []votersDisk {
	ctx, cancel := context.WithTimeout(ctx, memberTimeout)
	defer cancel()
	var disks []votersDisk
	for _, s := range n.raft.GetConfiguration().Configuration().Servers {
		if id := string(s.ID); s.Suffrage == raft.Voter {
			disks = append(disks, votersDisk{id: id, own: id == n.id.serverID, name: cmp.Or(n.memberName(id), id)})
		}
	}
	var wg sync.WaitGroup
	for i := range disks {
		wg.Go(func() {
			st, err := n.askStatus(ctx, disks[i].id)
			if disks[i].known = err == nil; disks[i].known {
				disks[i].peerDisk = st.Disk
			}
		})
	}
	wg.Wait()
	return disks
}

// refusalOf returns the reason to refuse writes, or nil. A silent voter does not count as full: it
// is Raft's job to find out whether a majority responds.
func refusalOf(disks []votersDisk) *string {
	var full []string
	refuse, why := false, "the disk is full: "
	for _, d := range disks {
		switch {
		case d.Vanished != "":
			full, why = append(full, d.name+" has lost "+d.Vanished), "writes can't be stored: "
		case d.State == diskFull:
			full = append(full, fmt.Sprintf("%s has %d bytes left of %d", d.name, d.Free, d.Total))
		}
		refuse = refuse || d.own && d.State == diskFull
	}
	if !refuse && len(disks)-len(full) > len(disks)/2 {
		return nil
	}
	if len(full) == 0 {
		return nil
	}
	slices.Sort(full)
	text := why + strings.Join(full, ", ") + nothingChanged
	return &text
}

// stallOf returns why writes hang, or nil. A follower whose disk has stalled still answers heartbeats, so the leader
// stays in office although it can commit nothing. Such writes are not refused, because most stalls end in time for them.
func stallOf(disks []votersDisk) *string {
	var stalled []string
	writing := 0
	for _, d := range disks {
		if d.Stalled {
			stalled = append(stalled, d.name)
		} else if d.known && d.State != diskFull {
			writing++
		}
	}
	if len(stalled) == 0 || writing > len(disks)/2 {
		return nil
	}
	slices.Sort(stalled)
	return new("no majority can store them, because the disk has stalled at " + model.NameList(stalled))
}

// roomier picks a new leader when this node's disk is full. It returns a voter with free space if a
// majority has space, and "" otherwise.
func (n *Node) roomier(disks []votersDisk) string {
	best, room := "", 0
	var most uint64
	ownFull := false
	for _, d := range disks {
		switch {
		case d.own:
			ownFull = d.State == diskFull
		case d.known && d.State != diskFull:
			room++
			if best == "" || d.Free > most {
				best, most = d.id, d.Free
			}
		}
	}
	if !ownFull || room <= len(disks)/2 {
		return ""
	}
	return best
}

// recordDisks records an event for each change since this leader's last check.
func (n *Node) recordDisks(ctx context.Context, disks []votersDisk, told map[string]diskState) {
	for _, d := range disks {
		if !d.known || told[d.id] == d.State {
			continue
		}
		e := model.Event{
			At: time.Now().UTC(), Type: model.EventAlarm, Kind: model.EventAboutNode, Name: d.name, Reason: "DiskShort",
			Message: fmt.Sprintf("the disk of %s is %s: %d bytes left of %d", d.name, d.State, d.Free, d.Total),
		}
		if d.Vanished != "" {
			e.Message = d.name + " has lost " + d.Vanished + ": it was deleted or moved while the node ran"
		}
		if d.State == diskOK {
			e.Type, e.Reason = model.EventNormal, "DiskHasSpace"
		}
		if _, err := n.proposeHere(ctx, storage.RecordEvents{Events: []model.Event{e}}); err != nil {
			n.logger.Warn("event was not recorded", "err", err)
			continue
		}
		told[d.id] = d.State
	}
}

// refuseFull returns an error while there is no space for writes. Only the entries that start a
// term are accepted then. This node's own disk counts immediately, without waiting for the next
// check of all disks.
func (n *Node) refuseFull() error {
	refusal := n.disk.refusal.Load()
	if refusal == nil && n.disk.full() {
		refusal = refusalOf([]votersDisk{{name: n.cfg.NodeName, own: true, peerDisk: n.disk.own()}})
	}
	if refusal == nil {
		return nil
	}
	n.disk.refused.Inc()
	return &model.Error{Code: model.CodeDiskFull, Message: *refusal}
}
