package platform

import (
	"maps"
	"strconv"
	"time"
)

// show renders an object with its status, as the API server does; nil when there is
// none.
func (c *Cluster) show(k kind, name string) tree {
	r := c.find(k, name)
	if r == nil {
		return nil
	}
	shown := r.render(c.name)
	metadata := shown["metadata"].(tree)
	if k == pods || k == deployments {
		metadata["managedFields"] = managedFields
	}
	switch k {
	case classRuntimes:
		c.showRuntime(c.runtimes[name], shown, metadata)
	case deployments:
		d := c.deployments[name]
		metadata["annotations"] = withRevision(metadata["annotations"], d.revision)
		setDefault(shown, d.replicas(), "spec", "replicas")
		setDefault(shown, defaultGrace, "spec", "template", "spec", "terminationGracePeriodSeconds")
		shown["status"] = c.deploymentStatus(d)
	case replicaSets:
		c.showSet(c.set(name), shown, metadata)
	case claims:
		if deleted := c.claims[name].deleted; !deleted.IsZero() {
			metadata["deletionTimestamp"] = stamp(deleted)
		}
	case pods:
		c.showPod(c.pods[name], shown, metadata)
		setDefault(shown, defaultGrace, "spec", "terminationGracePeriodSeconds")
	}
	return shown
}

// defaultGrace is the grace period, in seconds, of a pod that sets none.
const defaultGrace = 30

// setDefault fills in an unset field, as the API server does.
func setDefault(shown tree, value any, path ...string) {
	last := len(path) - 1
	if parent, _ := at(shown, path[:last]...).(tree); parent != nil && parent[path[last]] == nil {
		parent[path[last]] = value
	}
}

func withRevision(annotations any, revision int) tree {
	out := tree{"deployment.kubernetes.io/revision": strconv.Itoa(revision)}
	given, _ := annotations.(tree)
	maps.Copy(out, given)
	return out
}

func (c *Cluster) showRuntime(r *classRuntime, shown, metadata tree) {
	if !r.deleted.IsZero() {
		metadata["deletionTimestamp"] = stamp(r.deleted)
	}
	if r.phase == "" {
		return
	}
	looked := stamp(r.lastReconcile)
	conditions := []tree{}
	if r.available {
		conditions = append(conditions, tree{"type": "Available", "status": "True", "reason": "Ready",
			"message": "All readiness rules satisfied", "lastTransitionTime": looked})
	}
	// The real CRM keeps the Progressing condition true, even after the class has become Available.
	conditions = append(conditions, tree{"type": "Progressing", "status": "True", "reason": "Progressing",
		"message": "Waiting for readiness", "lastTransitionTime": looked})
	shown["status"] = tree{
		"phase": r.phase, "message": "Applied workload", "observed_generation": r.observed, "last_updated": looked,
		"conditions": conditions, "functions": r.functions,
	}
}

func (c *Cluster) deploymentStatus(d *deployment) tree {
	list := podsOf(d)
	current := d.sets[d.templateHash()]
	updated, ready, available := 0, 0, c.countAvailable(list)
	// progressed is when the rollout last made progress. Each new pod counts as progress, so that the progress deadline
	// starts again when a rollback reuses an old ReplicaSet.
	var progressed time.Time
	if current != nil {
		progressed = current.created
	}
	for _, p := range list {
		if p.set == current {
			updated++
			if p.created.After(progressed) {
				progressed = p.created
			}
		}
		if p.isReady(c.platform.time) {
			ready++
		}
	}
	status := tree{"observedGeneration": d.generation}
	for name, n := range map[string]int{
		"replicas": len(list), "updatedReplicas": updated, "readyReplicas": ready, "availableReplicas": available,
		"unavailableReplicas": max(0, max(len(list), d.replicas())-available),
	} {
		if n > 0 {
			status[name] = n // the API server leaves out zeros
		}
	}
	condition := func(kind string, holds bool, reason, message string) tree {
		word := "False"
		if holds {
			word = "True"
		}
		return tree{"type": kind, "status": word, "reason": reason, "message": message, "lastTransitionTime": stamp(c.platform.time)}
	}
	conditions := []tree{condition("Available", available >= d.replicas()-d.replicas()/4, "MinimumReplicas", "")}
	if d.failure != "" {
		conditions = append(conditions, condition("ReplicaFailure", true, failedCreate, d.failure))
	}
	switch {
	case d.spec.Paused:
		conditions = append(conditions, tree{"type": "Progressing", "status": "Unknown", "reason": "DeploymentPaused", "message": "Deployment is paused"})
	case updated == len(list) && available >= d.replicas():
		conditions = append(conditions, condition("Progressing", true, "NewReplicaSetAvailable", "the new ReplicaSet has successfully progressed"))
	case current != nil && c.platform.time.Sub(progressed) > c.platform.real(progressDeadline):
		conditions = append(conditions, condition("Progressing", false, "ProgressDeadlineExceeded", "the new ReplicaSet has timed out progressing"))
	default:
		conditions = append(conditions, condition("Progressing", true, "ReplicaSetUpdated", "the new ReplicaSet is progressing"))
	}
	status["conditions"] = conditions
	return status
}

// progressDeadline is the Kubernetes default, for Deployments that set none.
const progressDeadline = 10 * time.Minute

func (c *Cluster) showSet(set *replicaSet, shown, metadata tree) {
	labels, _ := metadata["labels"].(tree)
	labels["pod-template-hash"] = set.hash
	metadata["annotations"] = withRevision(nil, set.revision)
	metadata["ownerReferences"] = []tree{ownerOf(&set.owner.resource)}
	replicas, ready := 0, 0
	for _, p := range podsOf(set.owner) {
		if p.set == set {
			replicas++
			if p.isReady(c.platform.time) {
				ready++
			}
		}
	}
	shown["spec"].(tree)["replicas"] = replicas
	shown["status"] = tree{"replicas": replicas, "readyReplicas": ready, "observedGeneration": set.generation}
}

func ownerOf(r *resource) tree {
	return tree{"apiVersion": r.kind.version, "kind": r.kind.name, "name": r.name, "uid": r.uid, "controller": true, "blockOwnerDeletion": true}
}

func (c *Cluster) showPod(p *pod, shown, metadata tree) {
	now := c.platform.time
	if !p.orphan {
		metadata["ownerReferences"] = []tree{ownerOf(&p.set.resource)}
	}
	if !p.deleted.IsZero() {
		metadata["deletionTimestamp"] = stamp(p.ends)
		metadata["deletionGracePeriodSeconds"] = int(float64(p.ends.Sub(p.deleted)) / float64(c.platform.cfg.SecondLength))
	}
	running, ready := !p.started.IsZero(), p.isReady(now)
	state, phase, word := tree{"waiting": tree{"reason": p.waiting, "message": p.message}}, "Pending", "False"
	if running {
		state, phase = tree{"running": tree{"startedAt": stamp(p.started)}}, "Running"
	}
	if ready {
		word = "True"
	}
	last := tree{}
	if p.crashed != "" {
		last["terminated"] = tree{"reason": p.crashed, "exitCode": map[string]int{"Error": 1, "OOMKilled": 137}[p.crashed]}
	}
	shown["status"] = tree{
		"phase": phase, "startTime": stamp(p.created),
		"conditions": []tree{
			{"type": "PodScheduled", "status": "True", "lastTransitionTime": stamp(p.created)},
			{"type": "Ready", "status": word, "lastTransitionTime": stamp(now)},
		},
		"containerStatuses": []tree{{
			"name": p.set.spec.Containers[0].Name, "image": p.image, "ready": ready, "started": running,
			"restartCount": p.restarts, "state": state, "lastState": last,
		}},
	}
	c.showGuard(p, shown["status"].(tree), state)
	if p.claim != nil {
		setDefault(shown, "machine-1", "spec", "nodeName")
		if running && c.volumes() == LostMachine {
			shown["status"].(tree)["conditions"] = []tree{{"type": "Ready", "status": "False"}, {"type": "ContainersReady", "status": "True"}}
		}
	}
	if p.evicted {
		shown["status"] = tree{
			"phase": "Failed", "reason": "Evicted", "message": "The node was low on resource: memory.",
			"conditions": []tree{{"type": "Ready", "status": "False", "reason": "PodFailed"}},
		}
	} else if p.waiting == unschedulable {
		status := shown["status"].(tree)
		delete(status, "containerStatuses")
		status["conditions"] = []tree{{"type": "PodScheduled", "status": "False", "reason": unschedulable, "message": p.message}}
	}
}
