package platform

import (
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// This file simulates the guard, a sidecar in the data grid's pod that reports on the volume and serves its objects,
// and the pod's init container. The simulator runs only the first container of a pod. It treats a second container as
// the guard, which runs whenever the first one does. An init container can keep the pod from starting. It can also add
// objects to the shards that a restore has stored beside them (spooled).

// initContainer is the part of an init container that the simulator uses.
type initContainer struct {
	Name, Image     string
	Args            []string
	SecurityContext struct{ RunAsUser *int64 }
}

// initializing is the waiting reason of a container whose init container has not ended.
const initializing = "PodInitializing"

func (i initContainer) isRoot() bool {
	return i.SecurityContext.RunAsUser != nil && *i.SecurityContext.RunAsUser == 0
}

// refusesInit reports whether a policy refuses a pod for its init container.
func (c *Cluster) refusesInit(s *podSpec) bool {
	return slices.ContainsFunc(s.InitContainers, func(i initContainer) bool {
		return c.volumes() == RejectInitContainers || c.volumes() == RejectRootInitContainers && i.isRoot()
	})
}

// initFails reports whether the image of a pod's init container has a fault.
func (c *Cluster) initFails(s *podSpec) bool {
	return len(s.InitContainers) > 0 && c.images(s.InitContainers[0].Image).WaitingReason != ""
}

// showGuard adds the guard's and the init container's statuses to the status of a pod. state is the state of the pod's
// first container, which the guard shares.
func (c *Cluster) showGuard(p *pod, status, state tree) {
	for _, side := range p.set.spec.Containers[1:] {
		status["containerStatuses"] = append(status["containerStatuses"].([]tree), tree{"name": side.Name, "ready": !p.started.IsZero(), "state": state})
	}
	if p.waiting == initializing {
		first := p.set.spec.InitContainers[0]
		image := c.images(first.Image)
		status["initContainerStatuses"] = []tree{{"name": first.Name, "state": tree{"waiting": tree{"reason": image.WaitingReason, "message": image.Message}}}}
	}
}

// GuardReport returns what the guard beside the process reports. All volumes share a disk of 100 GiB.
func (g Process) GuardReport() (disk model.UnitDisk, space model.DiskSpace, volumeID string, err error) {
	err = g.do(func() error {
		if v := g.pod.claim; v != nil {
			volumeID, disk.Published = v.volumeID(), v.ledger
		}
		disk.Sync, space = model.SyncPeriodic, model.DiskSpace{Used: 10 << 30, Free: 90 << 30}
		switch inits := g.pod.set.spec.InitContainers; {
		case len(inits) == 0 || slices.Contains(inits[0].Args, string(model.SyncPeriodic)):
		case inits[0].isRoot():
			disk.Sync = model.SyncAlways
		default:
			disk.Reason = model.ReasonNotMarked
		}
		disk.ServesObjects = true
		switch g.cluster.volumes() {
		case DiskFull:
			disk.Full, space = model.FullNow, model.DiskSpace{Used: 100 << 30}
		case GridHangs:
			disk.GridHangs = true
		case DiskWasFull:
			disk.Full = model.FullEarlier
		case GuardsSilent:
			return ErrEnded
		}
		return nil
	})
	return disk, space, volumeID, err
}

// GuardIsOutdated reports whether the guard's image has the tag "outdated". That tag simulates an old guard, which does
// not report the capability knows_changes.
func (g Process) GuardIsOutdated() bool {
	containers := g.pod.set.spec.Containers
	return strings.HasSuffix(containers[len(containers)-1].Image, ":outdated")
}

// SetLedger replaces the volume's ledger. That is the file in which the guard lists the publications (named files of
// objects) that were delivered to the volume.
func (g Process) SetLedger(text string) error {
	return g.do(func() error {
		if g.pod.claim == nil {
			return ErrEnded
		}
		g.pod.claim.ledger = text
		return nil
	})
}

// EpochNote returns the content of the guard's checkpoint file. The guard sends changed objects to the control
// plane's leader, and records in that file the sequence numbers up to which it has sent them. If the file exists,
// written is the sequence number of the data grid's last write.
func (g Process) EpochNote() (text string, written uint64) {
	_ = g.do(func() error { // SetEpochNote reports that the process has ended
		if g.pod.claim != nil && g.pod.claim.note != "" {
			text = g.pod.claim.note
			for _, s := range g.pod.grid {
				written = max(written, s.lastWrite(func(address) bool { return true }))
			}
		}
		return nil
	})
	return text, written
}

// SetEpochNote replaces the content of the guard's checkpoint file; see EpochNote.
func (g Process) SetEpochNote(text string) error {
	return g.do(func() error {
		if g.pod.claim == nil {
			return ErrEnded
		}
		g.pod.claim.note = text
		return nil
	})
}

// LastWrite returns the highest Record.Sequence of a shard.
func (h Shard) LastWrite() (last uint64, _ error) {
	err := h.do(func(s *gridCollection) error {
		last = s.lastWrite(func(at address) bool { return at.partition == h.partition })
		return nil
	})
	return last, err
}

func (s *gridCollection) lastWrite(counts func(address) bool) (last uint64) {
	for at, o := range s.objects {
		if counts(at) {
			last = max(last, o.last)
		}
	}
	return last
}

// Record is an object as a guard would read it from the data grid's files. Sequence is the number of the object's last
// write, and grows with each change.
type Record struct {
	Contents
	ID       string
	Deleted  bool
	Version  int
	Sequence uint64
}

// Records returns a page of records, in id order, starting at the id first. An empty page means that there are no more.
func (h Shard) Records(first string) (page []Record, _ error) {
	err := h.do(func(s *gridCollection) error {
		for id := range s.ids[h.partition].from(first) {
			o := s.objects[address{h.partition, id}]
			if page = append(page, Record{o.Contents, id, o.deleted, o.writes, o.last}); len(page) == defaultPage {
				break
			}
		}
		return nil
	})
	return page, err
}

// Spool stores records beside the shard's folder. They are added to the shard when a pod starts whose init container
// has the argument "unspool".
func (h Shard) Spool(records []Record) error {
	return h.do(func(s *gridCollection) error {
		f := s.folders[h.partition]
		if f == nil {
			return notFound("the shard has no folder")
		}
		f.spool = append(f.spool, records...)
		return nil
	})
}

// unspool adds the spooled records of a partition to its shard, if the pod has an init container with the argument
// "unspool".
func (c *Cluster) unspool(s *gridCollection, partition uint32) {
	if inits := s.pod.set.spec.InitContainers; len(inits) == 0 || !slices.Contains(inits[0].Args, "unspool") {
		return
	}
	f := s.folders[partition]
	for _, r := range f.spool {
		state := object{Contents: Contents{Triggers: r.Triggers}, deleted: r.Deleted}
		_ = c.platform.write(s, address{partition, r.ID}, state.with(r.Entries...)) // the restore's comparison notices it
	}
	f.spool = nil
}
