package platform

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
)

// deployment is a Deployment and its controller's state.
type deployment struct {
	resource
	spec deploymentSpec
	// sets are the ReplicaSets by the hash of their template.
	sets     map[string]*replicaSet
	revision int
	// pods holds the pods that are not terminating.
	pods map[string]*pod
	// class is the name of the ClassRuntime that the Deployment belongs to.
	class string
	// failure is why a pod could not be created.
	failure string
	// hash caches the shortHash of the pod template. hashed is the generation for which it was computed.
	hash   string
	hashed uint64
}

// templateHash returns the hash of the current pod template, which names its ReplicaSet. It is cached, because every
// read of a Deployment needs it.
func (d *deployment) templateHash() string {
	if d.hashed != d.generation {
		d.hash, d.hashed = shortHash(at(d.body, "spec", "template")), d.generation
	}
	return d.hash
}

// deploymentSpec is the part of a Deployment's spec that the simulator uses.
type deploymentSpec struct {
	Replicas        *int
	Paused          bool
	MinReadySeconds int
	Strategy        struct{ Type string }
	Selector        struct{ MatchLabels map[string]string }
	Template        struct {
		Metadata struct{ Labels map[string]string }
		Spec     podSpec
	}
}

func (d *deployment) replicas() int {
	if d.spec.Replicas == nil {
		return 1
	}
	return *d.spec.Replicas
}

// replicaSet has the pods of one template.
type replicaSet struct {
	resource
	hash     string
	owner    *deployment
	revision int
	spec     podSpec
}

// keptSets is how many ReplicaSets without pods a Deployment keeps.
const keptSets = 10

// applyDeployment is a server-side apply to a Deployment. It creates the Deployment if needed.
func (c *Cluster) applyDeployment(name string, config tree, manager string, force bool) error {
	d := c.deployments[name]
	if d == nil {
		body := clone(config).(tree)
		containers, _ := at(body, "spec", "template", "spec", "containers").(tree)
		for _, container := range containers {
			defaultPullPolicy(container)
		}
		d = &deployment{sets: map[string]*replicaSet{}, pods: map[string]*pod{}}
		d.resource = c.platform.newResource(deployments, name, body)
		if err := d.read(body); err != nil {
			return err
		}
		reuse(body, config)
		d.owners[manager] = config
		d.class = text(d.labels(), ownerLabel)
		c.deployments[name] = d
		c.touch(&d.resource)
		index(c.owned, d.class, name, d)
		c.roll(d)
		return nil
	}
	err := c.change(&d.resource, func(body tree, o owners) error { return o.apply(body, manager, config, force) },
		d.read, func() { c.roll(d) })
	if class := text(d.labels(), ownerLabel); class != d.class {
		unindex(c.owned, d.class, name)
		d.class = class
		index(c.owned, class, name, d)
	}
	return err
}

// defaultPullPolicy fills in a container's imagePullPolicy, as the API server does. No field manager owns the value, so
// it stays when the image changes.
func defaultPullPolicy(container any) {
	image := text(container, "image")
	name, _, hasDigest := strings.Cut(image[strings.LastIndexByte(image, '/')+1:], "@")
	policy := "IfNotPresent"
	if strings.HasSuffix(name, ":latest") || !hasDigest && !strings.Contains(name, ":") {
		policy = "Always"
	}
	if fields, is := container.(tree); is {
		setDefault(fields, policy, "imagePullPolicy")
	}
}

// read validates the body as the API server would, and decodes its spec into d.spec.
func (d *deployment) read(body tree) error {
	var spec deploymentSpec
	if err := decode(body["spec"], &spec); err != nil {
		return badRequest("Deployment in version %q cannot be handled: %v", "v1", err)
	}
	if len(spec.Selector.MatchLabels) == 0 || len(spec.Template.Spec.Containers) == 0 {
		return invalid("Deployment.apps %q is invalid: spec.selector and spec.template.spec.containers are required", d.name)
	}
	if had := d.spec.Selector.MatchLabels; had != nil && !maps.Equal(had, spec.Selector.MatchLabels) {
		return invalid("Deployment.apps %q is invalid: spec.selector: field is immutable", d.name)
	}
	for _, container := range spec.Template.Spec.Containers {
		if container.Image == "" {
			return invalid("Deployment.apps %q is invalid: spec.template.spec.containers[%s].image: Required value", d.name, container.Name)
		}
	}
	for label, value := range spec.Selector.MatchLabels {
		if spec.Template.Metadata.Labels[label] != value {
			return invalid("Deployment.apps %q is invalid: `selector` does not match template `labels`", d.name)
		}
	}
	for _, labels := range []any{at(body, "metadata", "labels"), at(body, "spec", "template", "metadata", "labels")} {
		fields, _ := labels.(tree)
		if err := checkLabels(deployments, d.name, fields); err != nil {
			return err
		}
	}
	d.spec = spec
	return nil
}

// roll moves the pods of a Deployment one step toward its spec, as its controller does. The next
// step follows when a pod becomes available or is gone.
func (c *Cluster) roll(d *deployment) {
	if c.deployments[d.name] != d {
		return
	}
	want := d.replicas()
	current := c.currentSet(d)
	if current == nil {
		return // paused before it had a ReplicaSet
	}
	var fresh, old []*pod
	for _, p := range podsOf(d) {
		if p.set == current {
			fresh = append(fresh, p)
		} else {
			old = append(old, p)
		}
	}
	if d.spec.Paused { // scaling still happens while paused
		all := append(old, fresh...)
		for range want - len(all) {
			c.startPod(current)
		}
		c.endSurplus(all, len(all)-want)
		return
	}
	if d.spec.Strategy.Type == "Recreate" {
		c.endSurplus(old, len(old))
		for _, p := range c.callable[d.name] {
			if p.set != current && !p.ended {
				return
			}
		}
		old = nil
	}
	surge, away := (want+3)/4, want/4
	availableFresh := c.countAvailable(fresh)
	spare := len(fresh) + len(old) - (want - away) - (len(fresh) - availableFresh)
	kept := old[:0:0]
	for _, p := range old { // first the pods that are not serving anyway
		if spare > 0 && !c.isAvailable(p) {
			c.endPod(p, -1)
			spare--
		} else {
			kept = append(kept, p)
		}
	}
	c.endSurplus(kept, min(len(kept), availableFresh+c.countAvailable(kept)-(want-away)))
	for range min(want-len(fresh), want+surge-len(fresh)-len(kept)) {
		c.startPod(current)
	}
	c.endSurplus(fresh, len(fresh)-want)
}

// currentSet returns the ReplicaSet of the current template. For a paused Deployment it returns the
// newest one, or nil.
func (c *Cluster) currentSet(d *deployment) *replicaSet {
	template := at(d.body, "spec", "template")
	hash := d.templateHash()
	if set := d.sets[hash]; set != nil && !d.spec.Paused {
		if set.revision < d.revision {
			d.revision++
			set.revision = d.revision
		}
		return set
	}
	if d.spec.Paused {
		var newest *replicaSet
		for _, set := range d.sets {
			if newest == nil || set.revision > newest.revision {
				newest = set
			}
		}
		return newest
	}
	d.revision++
	body := tree{"metadata": tree{"labels": at(template, "metadata", "labels")}, "spec": tree{"template": template}}
	set := &replicaSet{hash: hash, owner: d, revision: d.revision, spec: d.spec.Template.Spec}
	set.resource = c.platform.newResource(replicaSets, d.name+"-"+hash, body)
	d.sets[hash] = set
	d.forgetSets()
	return set
}

func (d *deployment) forgetSets() {
	if len(d.sets) <= keptSets+1 {
		return
	}
	used := map[*replicaSet]bool{}
	for _, p := range d.pods {
		used[p.set] = true
	}
	sets := slices.SortedFunc(maps.Values(d.sets), func(a, b *replicaSet) int { return cmp.Compare(b.revision, a.revision) })
	for _, set := range sets[min(len(sets), keptSets+1):] {
		if !used[set] {
			delete(d.sets, set.hash)
		}
	}
}

// endSurplus stops n of the given pods. It picks unavailable pods first, and then the newest.
func (c *Cluster) endSurplus(list []*pod, n int) {
	if n <= 0 {
		return
	}
	list = slices.Clone(list)
	slices.SortStableFunc(list, func(a, b *pod) int {
		x, y := c.isAvailable(a), c.isAvailable(b)
		switch {
		case x == y:
			return b.created.Compare(a.created)
		case y:
			return -1
		}
		return 1
	})
	for _, p := range list[:min(n, len(list))] {
		c.endPod(p, -1)
	}
}

// podsOf returns the pods of a Deployment that are not terminating, oldest first.
func podsOf(d *deployment) []*pod {
	return slices.SortedFunc(maps.Values(d.pods), func(a, b *pod) int { return cmp.Compare(a.number, b.number) })
}

func (c *Cluster) countAvailable(list []*pod) (n int) {
	for _, p := range list {
		if c.isAvailable(p) {
			n++
		}
	}
	return n
}

func (c *Cluster) isAvailable(p *pod) bool {
	wait := time.Duration(p.set.owner.spec.MinReadySeconds) * time.Second
	return p.isReady(c.platform.time) && !p.ready.Add(c.platform.real(wait)).After(c.platform.time)
}

func (d *deployment) available(c *Cluster) int { return c.countAvailable(podsOf(d)) }

// deleteSet deletes a ReplicaSet. Its pods are stopped or orphaned.
func (c *Cluster) deleteSet(set *replicaSet, orphan bool) {
	d := set.owner
	delete(d.sets, set.hash)
	for _, p := range podsOf(d) {
		switch {
		case p.set != set:
		case orphan:
			delete(d.pods, p.name)
			p.orphan = true
			c.touch(&p.resource)
		default:
			c.endPod(p, -1)
		}
	}
	c.roll(d)
}

// children returns the Deployments that belong to a ClassRuntime, sorted by name.
func (c *Cluster) children(r *classRuntime) []*deployment {
	var list []*deployment
	for _, name := range slices.Sorted(maps.Keys(c.owned[r.name])) {
		list = append(list, c.owned[r.name][name])
	}
	return list
}

// deleteDeployment deletes a Deployment. Its pods may take the duration grace to stop, or their own grace period if
// grace is negative.
func (c *Cluster) deleteDeployment(d *deployment, grace time.Duration) {
	delete(c.deployments, d.name)
	c.touch(&d.resource)
	unindex(c.owned, d.class, d.name)
	for _, p := range podsOf(d) {
		c.endPod(p, grace)
	}
}
