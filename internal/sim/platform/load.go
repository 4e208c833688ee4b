package platform

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
)

// Load restores the state that Save encoded into a platform that has no clusters yet. The platform continues as if it
// had never stopped: no pod restarts, and the scheduled events that became due meanwhile are executed. The loaded
// clusters have no injected faults until AddCluster is called for them.
func (p *Platform) Load(data []byte) error {
	var all saved
	if err := json.Unmarshal(data, &all); err != nil {
		return err
	}
	if all.Format != savedFormat {
		return fmt.Errorf("it has format %d, and this release reads format %d", all.Format, savedFormat)
	}
	for name := range all.Clusters {
		p.AddCluster(name, func(string) Image { return Image{} }, func() VolumeFault { return "" }, func(string) bool { return false }, func() bool { return false })
	}
	p.enter()
	defer p.mu.Unlock()
	if all.Time.Before(p.time) { // the clock may have been set back
		p.time = all.Time
	}
	p.number, p.ended = all.Number, all.Ended
	maps.Copy(p.lost, all.Lost)
	for _, m := range all.Members {
		p.members[member{m.Collection, m.Node}] = true
	}
	for name, one := range all.Clusters {
		if err := p.clusters[name].loadCluster(one, all.Stores); err != nil {
			return fmt.Errorf("cluster %s: %w", name, err)
		}
	}
	for _, shares := range p.grids {
		slices.SortFunc(shares, func(a, b *gridCollection) int {
			return cmp.Or(a.began.Compare(b.began), cmp.Compare(a.pod.number, b.pod.number))
		})
		for _, s := range shares {
			p.copyLater(s)
		}
	}
	return nil
}

func (c *Cluster) loadCluster(all savedCluster, objects stores) error {
	var errs []error
	maps.Copy(c.staleRoutes, all.Blind)
	maps.Copy(c.rotations, all.Rotations)
	for _, one := range all.Runtimes {
		r := &classRuntime{
			resource: one.load(classRuntimes), unit: one.Unit, deleted: one.Deleted, lastReconcile: one.Looked,
			phase: one.Phase, observed: one.Observed, available: one.Available, functions: one.Functions,
		}
		errs = append(errs, r.read(r.body))
		c.runtimes[r.name] = r
		if !one.Look.IsZero() {
			c.scheduleReconcile(r, one.Look)
		}
	}
	for _, one := range all.Deployments {
		d := &deployment{
			resource: one.load(deployments), sets: map[string]*replicaSet{}, pods: map[string]*pod{},
			revision: one.Revision, class: one.Class, failure: one.Failure,
		}
		errs = append(errs, d.read(d.body))
		for _, set := range one.Sets {
			loaded, err := loadSet(set, d)
			d.sets[set.Hash], errs = loaded, append(errs, err)
		}
		c.deployments[d.name] = d
		index(c.owned, d.class, d.name, d)
		c.platform.in(0, func() { c.roll(d) })
	}
	for _, one := range all.Claims {
		v := &claim{resource: one.load(claims), deleted: one.Deleted, volumeFiles: volumeFiles{folders: map[string]*folder{}, ledger: one.Ledger, note: one.Note, replaced: one.Replaced}}
		for name, f := range one.Folders {
			held, err := objects.load(f.savedObjects, func(string) uint32 { return 0 })
			v.folders[name], errs = &folder{collection: f.Collection, objects: held, locked: f.Locked}, append(errs, err)
		}
		c.claims[v.name] = v
	}
	for _, one := range all.Pods {
		errs = append(errs, c.loadPod(one, objects))
	}
	return errors.Join(errs...)
}

func (s savedResource) load(k kind) resource {
	return resource{kind: k, name: s.Name, uid: s.UID, body: s.Body, owners: s.Owners, created: s.Created, version: s.Version, generation: s.Generation}
}

func loadSet(one savedSet, owner *deployment) (*replicaSet, error) {
	set := &replicaSet{resource: one.load(replicaSets), hash: one.Hash, owner: owner, revision: one.Revision}
	err := decode(at(set.body, "spec", "template", "spec"), &set.spec)
	if err == nil && len(set.spec.Containers) == 0 {
		err = fmt.Errorf("replica set %s has no container", set.name)
	}
	return set, err
}

func (c *Cluster) loadPod(one savedPod, objects stores) (err error) {
	p := &pod{
		resource: one.load(pods), claim: c.claims[one.Claim], number: one.Number,
		image: one.Image, waiting: one.Waiting, message: one.Message, crashed: one.Crashed, restarts: one.Restarts, secrets: one.Secrets,
		started: one.Started, answers: one.Answers, ready: one.Ready, deleted: one.Deleted, ends: one.Ends,
		orphan: one.Orphan, early: one.Early, old: one.Old, forced: one.Forced, log: one.Log, lastLog: one.LastLog,
	}
	// If the pod's Deployment was deleted, use a placeholder that has only its name.
	owner := cmp.Or(c.deployments[one.Deployment], &deployment{resource: resource{kind: deployments, name: one.Deployment}})
	if p.set = owner.sets[one.Set.Hash]; p.set == nil || p.set.uid != one.Set.UID {
		if p.set, err = loadSet(one.Set, owner); err != nil {
			return err
		}
	} else if p.deleted.IsZero() && !p.orphan {
		owner.pods[p.name] = p
	}
	c.pods[p.name] = p
	index(c.callable, text(p.labels(), "app"), p.name, p)
	for _, held := range one.Grid {
		if err := c.loadShare(p, held, objects); err != nil {
			return err
		}
	}
	c.resume(p)
	return c.resumeLoader(p, one.Steps)
}

// resumeLoader continues the startup of a data grid that was saved while it opened its shards and loaded their
// WebAssembly modules. steps holds the remaining steps. The one that was in progress is repeated.
func (c *Cluster) resumeLoader(p *pod, steps []savedStep) error {
	if len(steps) == 0 {
		return nil
	}
	l := &loader{pod: p, since: c.platform.time}
	for _, s := range steps {
		if s.Share < 0 || s.Share >= len(p.grid) {
			return fmt.Errorf("pod %s opens a shard of a collection that it lacks", p.name)
		}
		l.steps = append(l.steps, loadStep{p.grid[s.Share], s.Partition, s.Shard, route{binding: s.Binding, url: s.URL, module: s.Module}})
	}
	p.loader = l
	c.platform.in(0, func() { c.load(l) })
	return nil
}

func (c *Cluster) loadShare(p *pod, one savedShare, objects stores) error {
	s := &gridCollection{
		collection: one.Collection, cluster: c, pod: p, shards: one.Shards, copies: one.Copies, joined: one.Joined,
		objects: map[address]object{}, ids: map[uint32]sortedIDs{}, unsent: map[*gridCollection]map[address]bool{}, began: one.Began, dead: one.Dead,
	}
	if one.Modules != nil {
		s.modules = map[loadedModule]bool{}
	}
	for shard, urls := range one.Modules {
		for _, url := range urls {
			s.modules[loadedModule{shard, url}] = true
		}
	}
	if p.claim != nil && len(one.Folders) > 0 {
		s.folders = map[uint32]*folder{}
		for partition, name := range one.Folders {
			s.folders[partition] = p.claim.folders[name]
		}
	}
	p.grid = append(p.grid, s)
	if !p.set.spec.isIsolated() {
		c.platform.grids[s.Name] = append(c.platform.grids[s.Name], s)
	}
	held, err := objects.load(one.savedObjects, func(id string) uint32 {
		if len(s.shards) > 0 && len(s.shards[0]) == 0 {
			return s.partition(id)
		}
		return 0 // where a call looks by default
	})
	for at, state := range held {
		c.platform.store(s, at, state)
	}
	return err
}

// load returns the saved objects of a data grid or a folder. place picks the partition for an object that was saved
// without one (a plainObject).
func (s stores) load(from savedObjects, place func(id string) uint32) (map[address]object, error) {
	objects := map[address]object{}
	for id, o := range from.Objects {
		state := object{writes: o.Writes, last: o.Last, deleted: o.Deleted, fromDisk: o.FromDisk}
		switch {
		case string(o.Data) == fmt.Sprintf(`{"calls":%d}`, o.Writes): // a method wrote it
			state.Entries = []Entry{callsEntry(o.Writes)}
		case !o.Deleted:
			state.Entries = []Entry{{Key: dataKey, Data: o.Data}}
		}
		objects[address{place(id), id}] = state
	}
	if from.Store < 0 || from.Store > len(s) {
		return nil, fmt.Errorf("store %d of objects is missing", from.Store)
	}
	if from.Store > 0 {
		for _, o := range s[from.Store-1] {
			objects[address{o.Partition, o.ID}] = object{o.Contents, o.Writes, o.Last, o.Deleted, o.FromDisk}
		}
	}
	return objects, nil
}

// resume schedules what happens next to a pod that was loaded from the saved state: the pod ends, starts, or becomes
// available.
func (c *Cluster) resume(p *pod) {
	platform, owner := c.platform, p.set.owner
	switch {
	case !p.deleted.IsZero():
		platform.at(p.ends, func() { c.podEnded(p) })
	case p.started.IsZero():
		platform.in(platform.cfg.Delays.ContainerStart, func() { c.startContainer(p) })
	case !c.isAvailable(p):
		platform.at(p.ready.Add(platform.real(time.Duration(owner.spec.MinReadySeconds)*time.Second)), func() { c.roll(owner) })
	}
}
