package platform

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// savedFormat is the version of the JSON layout of the types below. Adding a field needs no new version.
const savedFormat = 1

// saved is a platform as Save encodes it. It holds no scheduled events, because Load derives them from the state of the
// resources.
type saved struct {
	Format int
	Time   time.Time
	// Number is the counter that orders resource versions and writes.
	Number   uint64
	Clusters map[string]savedCluster
	Members  []savedMember
	Lost     map[string]Losses
	Ended    []EndedGrid
	// Stores holds the objects of all data grids, and of all shard folders on volumes. They are kept apart from the
	// rest, so that Save can encode them without holding the platform's lock.
	Stores stores `json:",omitempty"`
}

// savedObjects are the objects of a data grid or a folder.
type savedObjects struct {
	// Store is the index of the objects in saved.Stores, plus 1. 0 means none.
	Store int
	// Objects is set only in files that an older release has saved, in which objects had neither entries nor a
	// partition. Load reads it, but Save never writes it.
	Objects map[string]plainObject `json:",omitempty"`
}

type savedMember struct {
	Collection string
	Node       uint64
}

type savedCluster struct {
	Runtimes    []savedRuntime
	Deployments []savedDeployment
	Claims      []savedClaim
	Pods        []savedPod
	// Blind holds the classes that the gateway can't reach until it is restarted.
	Blind     map[string]bool
	Rotations map[string]int
}

type savedResource struct {
	Name, UID           string
	Body                tree
	Owners              owners
	Created             time.Time
	Version, Generation uint64
}

type savedRuntime struct {
	savedResource
	Unit model.DeploymentUnit
	// Deleted is when the deletion was requested. Look is the time of the CRM's next reconcile, and Looked is the time
	// of its last one.
	Deleted, Look, Looked time.Time
	Phase                 string
	Observed              uint64
	Available             bool
	Functions             []FunctionStatus
}

type savedDeployment struct {
	savedResource
	Sets           []savedSet
	Revision       int
	Class, Failure string
}

type savedSet struct {
	savedResource
	Hash     string
	Revision int
}

type savedClaim struct {
	savedResource
	// Replaced counts how often the disk behind the claim (PersistentVolumeClaim) was replaced.
	Replaced int `json:",omitzero"`
	Deleted  time.Time
	Folders  map[string]savedFolder
	// Ledger is the content of a file that the guard (a sidecar in the data grid's pod) keeps. It lists the
	// publications, which are named files of objects, that were delivered to the volume.
	Ledger string `json:",omitempty"`
	// Note is the content of another file of the guard. The guard sends changed objects to the control plane's leader,
	// and records there the sequence numbers up to which it has sent them.
	Note string `json:",omitempty"`
}

type savedFolder struct {
	Collection string
	savedObjects
	Locked bool
}

type savedPod struct {
	savedResource
	// Set is a copy of the pod's ReplicaSet. It is saved with the pod, because a pod may outlive its ReplicaSet and its
	// Deployment.
	Set                              savedSet
	Deployment, Claim, Secrets       string
	Number                           uint64
	Image, Waiting, Message, Crashed string
	Restarts                         int
	// Started, Answers and Ready are when the container started, finished booting and became ready. Deleted is when the
	// pod was told to stop, and Ends is when it will have stopped.
	Started, Answers, Ready, Deleted, Ends time.Time
	// Orphan means that the pod's ReplicaSet is gone. Early means that the pod was told to stop before its class was
	// available. Old marks a data grid without disk support. Forced means that the pod was deleted with a grace period
	// of 0.
	Orphan, Early, Old, Forced bool
	Log, LastLog               []string
	Grid                       []savedShare
	// Steps holds the remaining steps of opening the data grid's shards and loading their modules.
	Steps []savedStep
}

type savedStep struct {
	// Share is the index in savedPod.Grid of the collection that the step's shard belongs to.
	Share                int
	Partition            uint32
	Shard                uint64
	Binding, URL, Module string
}

type savedShare struct {
	Collection collection
	Shards     map[uint32][]uint64
	// Copies means that the data grid may replicate objects. Joined means that it has received objects from its peers,
	// or started as the first of them.
	Copies, Joined bool
	savedObjects
	Began time.Time
	// Folders names the folder of each partition in the pod's claim.
	Folders map[uint32]string
	// Modules holds the URLs of the WebAssembly modules that each shard has compiled, by shard id. It is nil for a
	// class without modules.
	Modules map[uint64][]string
	// Dead holds the routes (from a method's name to its function) whose WebAssembly module failed to load.
	Dead []deadRoute `json:",omitempty"`
}

type savedObject struct {
	Partition uint32 `json:",omitempty"`
	ID        string
	Contents
	Writes            int
	Last              uint64
	Deleted, FromDisk bool `json:",omitempty"`
}

type plainObject struct {
	Data              []byte
	Writes            int
	Last              uint64
	Deleted, FromDisk bool
}

// Changes returns a number that grows whenever a resource, a log, a shard or an object changes.
func (p *Platform) Changes() uint64 {
	p.enter()
	defer p.mu.Unlock()
	return p.number
}

// Save encodes the clusters with all their resources, logs and objects, for Load. It leaves out
// pods that have ended.
func (p *Platform) Save() ([]byte, error) {
	var objects stores
	rest, err := p.saveRest(&objects)
	if err != nil {
		return nil, err
	}
	encoded, err := json.Marshal(objects)
	return slices.Concat(rest[:len(rest)-len("}")], []byte(`,"Stores":`), encoded, []byte("}")), err
}

// saveRest encodes everything except the objects of the data grids and volumes. It only copies these into the parameter
// objects, so that the caller can encode them without the lock.
func (p *Platform) saveRest(objects *stores) ([]byte, error) {
	p.enter()
	defer p.mu.Unlock()
	all := saved{Format: savedFormat, Time: p.time, Number: p.number, Clusters: map[string]savedCluster{}, Lost: p.lost, Ended: p.ended}
	for m := range p.members {
		all.Members = append(all.Members, savedMember{m.collection, m.node})
	}
	for name, c := range p.clusters {
		all.Clusters[name] = c.save(objects)
	}
	return json.Marshal(all)
}

func (c *Cluster) save(objects *stores) savedCluster {
	all := savedCluster{Blind: c.staleRoutes, Rotations: c.rotations}
	for _, r := range c.runtimes {
		all.Runtimes = append(all.Runtimes, savedRuntime{
			savedResource: r.save(), Unit: r.unit, Deleted: r.deleted, Look: r.nextReconcile, Looked: r.lastReconcile,
			Phase: r.phase, Observed: r.observed, Available: r.available, Functions: r.functions,
		})
	}
	for _, d := range c.deployments {
		one := savedDeployment{savedResource: d.save(), Revision: d.revision, Class: d.class, Failure: d.failure}
		for _, set := range d.sets {
			one.Sets = append(one.Sets, saveSet(set))
		}
		all.Deployments = append(all.Deployments, one)
	}
	for _, v := range c.claims {
		one := savedClaim{savedResource: v.save(), Deleted: v.deleted, Ledger: v.ledger, Note: v.note, Replaced: v.replaced, Folders: map[string]savedFolder{}}
		for name, f := range v.folders {
			one.Folders[name] = savedFolder{f.collection, objects.add(f.objects), f.locked}
		}
		all.Claims = append(all.Claims, one)
	}
	for _, p := range c.pods {
		if !p.ended {
			all.Pods = append(all.Pods, savePod(p, objects))
		}
	}
	return all
}

func (r *resource) save() savedResource {
	return savedResource{r.name, r.uid, r.body, r.owners, r.created, r.version, r.generation}
}

func saveSet(set *replicaSet) savedSet { return savedSet{set.save(), set.hash, set.revision} }

func savePod(p *pod, objects *stores) savedPod {
	one := savedPod{
		savedResource: p.save(), Set: saveSet(p.set), Deployment: p.set.owner.name, Number: p.number,
		Image: p.image, Waiting: p.waiting, Message: p.message, Crashed: p.crashed, Restarts: p.restarts, Secrets: p.secrets,
		Started: p.started, Answers: p.answers, Ready: p.ready, Deleted: p.deleted, Ends: p.ends,
		Orphan: p.orphan, Early: p.early, Old: p.old, Forced: p.forced, Log: p.log, LastLog: p.lastLog,
	}
	folders := map[*folder]string{}
	if p.claim != nil {
		one.Claim = p.claim.name
		for name, f := range p.claim.folders {
			folders[f] = name
		}
	}
	for _, s := range p.grid {
		held := savedShare{
			Collection: s.collection, Shards: s.shards, Copies: s.copies, Joined: s.joined,
			savedObjects: objects.add(s.objects), Began: s.began, Dead: s.dead, Folders: map[uint32]string{},
		}
		if s.modules != nil {
			held.Modules = map[uint64][]string{}
		}
		for m := range s.modules {
			held.Modules[m.shard] = append(held.Modules[m.shard], m.url)
		}
		for partition, f := range s.folders {
			held.Folders[partition] = folders[f]
		}
		one.Grid = append(one.Grid, held)
	}
	if l := p.loader; l != nil && len(l.steps) > 0 && l.alive() {
		for _, s := range l.steps {
			one.Steps = append(one.Steps, savedStep{slices.Index(p.grid, s.share), s.partition, s.shard, s.route.binding, s.route.url, s.route.module})
		}
	}
	return one
}

// stores holds the saved objects, with one list for each collection of a data grid and for each folder.
type stores [][]savedObject

func (s *stores) add(objects map[address]object) savedObjects {
	all := make([]savedObject, 0, len(objects))
	for at, o := range objects {
		all = append(all, savedObject{at.partition, at.id, o.Contents, o.writes, o.last, o.deleted, o.fromDisk})
	}
	*s = append(*s, all)
	return savedObjects{Store: len(*s)}
}
