package platform

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
)

// pod is a pod with one container.
type pod struct {
	resource
	set    *replicaSet
	number uint64
	// image is the image of its container. waiting and message explain why the container is not
	// running.
	image, waiting, message string
	// secrets names the Secrets that the container read when it started. See FunctionResponse.Secrets.
	secrets string
	// restarts counts how often the container has exited; crashed is the reason for the last exit.
	restarts int
	crashed  string
	// started is when its container started, answers is when it finished booting, and ready is when
	// Kubernetes considers it ready. Zero means not yet.
	started, answers, ready time.Time
	// deleted is when the pod was told to stop, and ends is when it will have stopped. Both are
	// zero until it is deleted.
	deleted, ends time.Time
	ended         bool
	// evicted means that the pod was evicted. It has ended, and Kubernetes keeps it in phase Failed.
	evicted bool
	// orphan means that the pod's ReplicaSet was deleted, and left the pod running.
	orphan bool
	// grid holds the collections of a data grid's pod, while its container runs.
	grid []*gridCollection
	// stopped holds those collections once the pod is deleted and the data grid has stopped, for the guard's last read.
	stopped []*gridCollection
	// gridEnded is closed and set to nil when the data grid stops. The first call to Cluster.Process creates it.
	gridEnded chan struct{}
	// loader opens the data grid's shards, if the data grid has WebAssembly modules.
	loader *loader
	// early means that the pod was told to stop before the CRM had ever reported the pod's class as available.
	early bool
	// claim is the PersistentVolumeClaim that the pod was given, or nil. old means that the pod's data grid is of an
	// old platform release, which can't store objects on a disk.
	claim *claim
	old   bool
	// forced means that the pod was deleted with a grace period of 0, so its volume counts as free while the pod still
	// runs.
	forced bool
	// log is the log of its current container, and lastLog the log of the previous one.
	log, lastLog []string
}

// crashLoop is the waiting reason of a container that has exited before.
const crashLoop = "CrashLoopBackOff"

// These waiting reasons concern a whole pod, not a container. See Image.WaitingReason.
const (
	unschedulable = "Unschedulable"
	failedCreate  = "FailedCreate"
)

// podSpec is the part of a pod's spec that the simulator uses.
type podSpec struct {
	Containers []struct {
		Name, Image    string
		Env            []struct{ Name, Value string }
		EnvFrom        []struct{ SecretRef struct{ Name string } }
		VolumeMounts   []struct{ MountPath string }
		Resources      struct{ Limits struct{ CPU string } }
		ReadinessProbe map[string]any
		Lifecycle      struct {
			PreStop struct{ Sleep struct{ Seconds int } }
		}
	}
	InitContainers                []initContainer
	ImagePullSecrets              []struct{ Name string }
	SecurityContext               struct{ FSGroup *int64 }
	TerminationGracePeriodSeconds *int
	Volumes                       []struct{ PersistentVolumeClaim struct{ ClaimName string } }
}

func (s *podSpec) env(name string) string {
	for _, v := range s.Containers[0].Env {
		if v.Name == name {
			return v.Value
		}
	}
	return ""
}

// isGrid reports whether the pod is a data grid rather than a function.
func (s *podSpec) isGrid() bool { return s.Containers[0].Name == "odgm" }

// isIsolated reports whether the pod's data grid is configured not to connect to the cluster's message router or to any
// other data grid.
func (s *podSpec) isIsolated() bool {
	return s.env("OPRC_ZENOH_PEERS") == "" && s.env("OPRC_ZENOH_SCOUTING_MULTICAST_ENABLED") == "false"
}

func (p *pod) isReady(now time.Time) bool {
	return !p.ended && !p.ready.IsZero() && !p.ready.After(now)
}

// isUp reports whether its container responds.
func (p *pod) isUp(now time.Time) bool {
	return !p.ended && !p.answers.IsZero() && !p.answers.After(now)
}

// startPod creates a pod for a ReplicaSet.
func (c *Cluster) startPod(set *replicaSet) {
	platform, owner := c.platform, set.owner
	owner.failure = ""
	image := c.images(set.spec.Containers[0].Image)
	if group := set.spec.SecurityContext.FSGroup; group != nil && c.volumes() == OpenShift {
		image.WaitingReason, image.Message = failedCreate, fmt.Sprintf("unable to validate against any security context constraint: %d is not an allowed group", *group)
	}
	if c.refusesInit(&set.spec) {
		image.WaitingReason, image.Message = failedCreate, "a policy refuses the init container"
	}
	if cpu := set.spec.Containers[0].Resources.Limits.CPU; cpu != "" && c.volumes() == RejectCPULimits {
		image.WaitingReason, image.Message = failedCreate, "exceeded quota: small, requested: limits.cpu="+cpu+", used: limits.cpu=0, limited: limits.cpu=0"
	}
	if image.WaitingReason == failedCreate {
		owner.failure = image.Message
		platform.at(platform.again(platform.cfg.Delays.Requeue), func() {
			if owner.failure != "" {
				c.roll(owner)
			}
		})
		return
	}
	name := fmt.Sprintf("%s-%s", set.name, shortHash(platform.number)[:5])
	body := maps.Clone(at(set.body, "spec", "template").(tree))
	body["metadata"] = clone(body["metadata"]) // a pod shares only its spec with the template
	p := &pod{set: set, image: set.spec.Containers[0].Image, waiting: "ContainerCreating"}
	p.resource = platform.newResource(pods, name, body)
	p.number, p.generation = platform.number, 0
	at(body, "metadata", "labels").(tree)["pod-template-hash"] = set.hash
	c.pods[name], owner.pods[name] = p, p
	c.touch(&p.resource)
	index(c.callable, text(p.labels(), "app"), name, p)
	platform.in(platform.cfg.Delays.ContainerStart, func() { c.startContainer(p) })
	c.schedule(p)
}

// startContainer starts the container of a pod, or tries again later.
func (c *Cluster) startContainer(p *pod) {
	if p.ended || !p.deleted.IsZero() || !p.started.IsZero() {
		return
	}
	platform := c.platform
	image := c.images(p.image)
	c.touch(&p.resource)
	if why := c.schedule(p); why != "" {
		p.waiting, p.message = unschedulable, "0/1 nodes are available: "+why
		platform.at(platform.again(platform.cfg.Delays.ContainerStart), func() { c.startContainer(p) })
		return
	}
	c.log(p, "simulated container of %s starts", p.image)
	image = c.withSecrets(image, &p.set.spec)
	if c.initFails(&p.set.spec) {
		image.WaitingReason, image.Message = initializing, ""
	}
	if image.WaitingReason != "" {
		p.waiting, p.message = image.WaitingReason, image.Message
		if p.waiting == crashLoop {
			c.crash(p, "Error")
		}
		platform.at(platform.again(platform.cfg.Delays.Requeue), func() { c.startContainer(p) })
		return
	}
	p.waiting, p.message = "", ""
	p.started, p.secrets = platform.time, c.readSecrets(&p.set.spec)
	p.answers = platform.time.Add(platform.real(image.BootTime))
	p.ready = p.started
	if p.set.spec.Containers[0].ReadinessProbe != nil {
		p.ready = p.answers
	}
	if p.set.spec.isGrid() {
		c.startGrid(p)
	}
	began, owner := p.started, p.set.owner
	available := p.ready.Add(platform.real(time.Duration(owner.spec.MinReadySeconds) * time.Second))
	platform.at(available, func() {
		if p.started.Equal(began) {
			c.touch(&p.resource)
			c.touch(&owner.resource)
			c.roll(owner)
		}
	})
}

// endPod tells a pod to stop within grace, or within its own grace period if grace is negative. A
// second call can only shorten the time.
func (c *Cluster) endPod(p *pod, grace time.Duration) {
	platform := c.platform
	if grace < 0 {
		grace = platform.cfg.Delays.GracePeriod
		if own := p.set.spec.TerminationGracePeriodSeconds; own != nil {
			grace = time.Duration(*own) * time.Second
		}
	}
	if p.deleted.IsZero() {
		p.deleted, p.early = platform.time, !c.wasAvailable(p)
		delete(p.set.owner.pods, p.name)
	}
	lasts := grace // a data grid ignores the request to stop
	switch {
	case p.started.IsZero():
		lasts = 0
	case !p.set.spec.isGrid():
		lasts = min(grace, time.Duration(p.set.spec.Containers[0].Lifecycle.PreStop.Sleep.Seconds)*time.Second)
	}
	ends := platform.time.Add(platform.real(lasts))
	if !p.ends.IsZero() && !ends.Before(p.ends) {
		return
	}
	p.ends = ends
	c.touch(&p.resource)
	if lasts == 0 {
		c.podEnded(p)
		return
	}
	platform.at(ends, func() {
		if p.ends.Equal(ends) {
			c.podEnded(p)
		}
	})
}

// wasAvailable reports whether the class of a pod has ever been available.
func (c *Cluster) wasAvailable(p *pod) bool {
	r := c.runtimes[text(p.labels(), ownerLabel)]
	return r == nil || r.available
}

func (c *Cluster) podEnded(p *pod) {
	if p.ended {
		return
	}
	p.ended = true
	c.touch(&p.resource)
	c.endGrid(p)
	c.collect(p.claim)
	// Callers keep sending requests to the ended pod until its endpoint is removed.
	c.platform.in(c.platform.cfg.Delays.Endpoints, func() {
		if !p.evicted {
			delete(c.pods, p.name)
		}
		unindex(c.callable, text(p.labels(), "app"), p.name)
	})
	c.platform.in(0, func() { c.roll(p.set.owner) })
}

// answering picks a pod to serve a call to a service. It chooses among the pods that callers
// consider ready, which lags slightly behind Kubernetes. It returns nil if there is no such pod or
// the chosen one does not respond.
func (c *Cluster) answering(service string) *pod {
	now := c.platform.time
	then := now.Add(-c.platform.real(c.platform.cfg.Delays.Endpoints))
	var known []*pod
	for _, p := range c.callable[service] {
		if p.ready.IsZero() || p.ready.After(then) || !p.deleted.IsZero() && !p.deleted.After(then) {
			continue
		}
		known = append(known, p)
	}
	if len(known) == 0 {
		return nil
	}
	slices.SortFunc(known, func(a, b *pod) int { return cmp.Compare(a.number, b.number) })
	c.roundRobin++
	if p := known[c.roundRobin%len(known)]; p.isUp(now) {
		return p
	}
	return nil
}

// CrashGrid restarts the container of a unit's data grid.
func (c *Cluster) CrashGrid(unit string) error {
	c.platform.enter()
	defer c.platform.mu.Unlock()
	d := c.deployments[gridName(unit)]
	if d == nil {
		return notFound("unit %q has no data grid", unit)
	}
	for _, p := range podsOf(d) {
		c.restartContainer(p, "OOMKilled")
	}
	return nil
}

// restartContainer ends the container of a data grid, if it runs, and starts it again later.
func (c *Cluster) restartContainer(p *pod, reason string) {
	if p.started.IsZero() {
		return
	}
	c.endGrid(p)
	c.crash(p, reason)
	c.touch(&p.resource)
	p.started, p.answers, p.ready = time.Time{}, time.Time{}, time.Time{}
	p.waiting, p.message = crashLoop, "back-off restarting failed container"
	c.platform.in(c.platform.cfg.Delays.ContainerStart, func() { c.startContainer(p) })
}

// EvictGrid evicts the pod of a unit's data grid, as a kubelet does when memory or disk runs short.
// The pod stays in phase Failed, and its ReplicaSet creates another one.
func (c *Cluster) EvictGrid(unit string) error {
	c.platform.enter()
	defer c.platform.mu.Unlock()
	d := c.deployments[gridName(unit)]
	if d == nil {
		return notFound("unit %q has no data grid", unit)
	}
	for _, p := range podsOf(d) {
		p.evicted = true
		delete(d.pods, p.name)
		c.touch(&p.resource)
		c.podEnded(p)
	}
	return nil
}

// exists reports whether the API server has a pod. It keeps an evicted pod until somebody deletes
// the pod or its owner.
func (c *Cluster) exists(p *pod) bool {
	d := p.set.owner
	return !p.ended || p.evicted && (p.orphan || c.deployments[d.name] == d && d.sets[p.set.hash] == p.set)
}
