package platform

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"time"
)

// Request is a call to the simulated Kubernetes API server of a cluster. It concerns one kind of resource in the
// cluster's namespace.
type Request struct {
	// Verb is get, list, create, patch or delete. Kind is the resource's name as in URL paths, such as deployments.
	Verb, Kind, Name string
	// Selector is the label selector of a list.
	Selector string
	// ContentType is the kind of patch in Body. FieldManager and Force also apply to patches.
	ContentType, FieldManager string
	Force                     bool
	DryRun                    bool
	// GracePeriodSeconds is a deletion's grace period in seconds, unless Body sets one. Negative means unset.
	GracePeriodSeconds int
	Body               []byte
}

// Result is the API server's response and the effect of the call.
type Result struct {
	Body any
	// Unit is the name of the unit that the Kubernetes object belongs to.
	Unit string
	// Created, Changed and Deleted report the effect; at most one is true.
	Created, Changed, Deleted bool
}

// HandleAPIRequest serves a request to the cluster's simulated Kubernetes API server.
func (c *Cluster) HandleAPIRequest(r Request) (Result, error) {
	c.platform.enter()
	defer c.platform.mu.Unlock()
	k, known := map[string]kind{"classruntimes": classRuntimes, "deployments": deployments, "replicasets": replicaSets, "pods": pods, claims.plural: claims}[r.Kind]
	if !known {
		return Result{}, notFound("the server could not find the requested resource")
	}
	switch {
	case k == claims && c.volumes() == NoClaimOrLogAccess:
		return Result{}, forbidden(r.Verb, k.plural)
	case k == claims && r.Verb == "create":
		return c.createClaim(r)
	case r.Verb == "list":
		return c.list(k, r.Selector)
	case r.Verb == "get":
		if shown := c.show(k, r.Name); shown != nil {
			return Result{Body: shown, Unit: c.unitOf(k, r.Name)}, nil
		}
		return Result{}, absent(k, r.Name)
	case r.Verb == "patch" && (k == classRuntimes || k == deployments || k == claims && r.ContentType == patchMerge):
		return c.patch(k, r)
	case r.Verb == "delete":
		return c.remove(k, r)
	}
	return Result{}, &Refusal{http.StatusMethodNotAllowed, "MethodNotAllowed", "the simulated API server does not do this: " + r.Verb + " " + k.plural}
}

func absent(k kind, name string) error { return notFound("%s %q not found", k.full(), name) }

func (c *Cluster) list(k kind, selected string) (Result, error) {
	s, err := parseSelector(selected)
	if err != nil {
		return Result{}, err
	}
	if c.changes.since == 0 {
		c.platform.number++ // no watch begins at version 0
		c.changes.since = c.platform.number
	}
	items := []tree{}
	for _, name := range c.names(k) {
		if r := c.find(k, name); s.matches(r.labels()) {
			items = append(items, c.show(k, name))
		}
	}
	if k == pods {
		items = append(items, c.listServices(s)...)
	}
	return Result{Body: tree{
		"kind": k.name + "List", "apiVersion": k.version, "items": items,
		"metadata": tree{"resourceVersion": strconv.FormatUint(c.platform.number, 10)},
	}}, nil
}

func (c *Cluster) names(k kind) []string {
	switch k {
	case classRuntimes:
		return slices.Sorted(maps.Keys(c.runtimes))
	case deployments:
		return slices.Sorted(maps.Keys(c.deployments))
	case claims:
		return slices.Sorted(maps.Keys(c.claims))
	case replicaSets:
		var names []string
		for _, d := range c.deployments {
			for _, set := range d.sets {
				names = append(names, set.name)
			}
		}
		slices.Sort(names)
		return names
	}
	var names []string
	for name, p := range c.pods {
		if c.exists(p) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// find returns the Kubernetes object with the given kind and name, or nil.
func (c *Cluster) find(k kind, name string) *resource {
	switch k {
	case classRuntimes:
		if r := c.runtimes[name]; r != nil {
			return &r.resource
		}
	case deployments:
		if d := c.deployments[name]; d != nil {
			return &d.resource
		}
	case replicaSets:
		if set := c.set(name); set != nil {
			return &set.resource
		}
	case claims:
		if v := c.claims[name]; v != nil {
			return &v.resource
		}
	case pods:
		if p := c.pods[name]; p != nil && c.exists(p) {
			return &p.resource
		}
	}
	return nil
}

func (c *Cluster) set(name string) *replicaSet {
	for _, d := range c.deployments {
		for _, set := range d.sets {
			if set.name == name {
				return set
			}
		}
	}
	return nil
}

func (c *Cluster) unitOf(k kind, name string) string {
	r := c.find(k, name)
	if r == nil || k == classRuntimes {
		return name
	}
	return text(r.labels(), ownerLabel)
}

// Content types of patches.
const (
	patchMerge     = "application/merge-patch+json"
	patchStrategic = "application/strategic-merge-patch+json"
	patchApply     = "application/apply-patch+yaml"
)

func (c *Cluster) patch(k kind, r Request) (Result, error) {
	var decoded tree
	if err := json.Unmarshal(r.Body, &decoded); err != nil || decoded == nil {
		return Result{}, badRequest("the patch must be a JSON object, also where YAML is allowed")
	}
	edit, err := edits(k, r, unlist("", decoded, true).(tree))
	if err != nil {
		return Result{}, err
	}
	present, seen := c.find(k, r.Name), text(decoded, "metadata", "uid")
	if present == nil {
		if r.ContentType != patchApply {
			return Result{}, absent(k, r.Name)
		}
		if seen != "" { // the caller expects the object that it saw, not a new one
			return Result{}, conflict("Operation cannot be fulfilled on %s %q: uid mismatch: the provided object specified uid %s, "+
				"and no existing object was found", k.full(), r.Name, seen)
		}
		if err := c.createApplied(k, r.Name, r.FieldManager, unlist("", decoded, false).(tree)); err != nil {
			return Result{}, err
		}
		return Result{Body: c.show(k, r.Name), Unit: c.unitOf(k, r.Name), Created: true}, nil
	}
	if wanted := text(decoded, "metadata", "resourceVersion"); wanted != "" && wanted != strconv.FormatUint(present.version, 10) {
		return Result{}, conflict("Operation cannot be fulfilled on %s %q: the object has been modified; "+
			"please apply your changes to the latest version and try again", k.full(), r.Name)
	}
	if seen != "" && seen != present.uid {
		return Result{}, conflict("Operation cannot be fulfilled on %s %q: Precondition failed: UID in precondition: %s, UID in object meta: %s",
			k.full(), r.Name, seen, present.uid)
	}
	before := present.version
	switch k {
	case claims:
		err = c.change(present, edit, func(body tree) error { return c.admitGrowth(c.claims[r.Name], body) }, func() {})
	case deployments:
		d := c.deployments[r.Name]
		err = c.change(present, edit, d.read, func() { c.roll(d) })
	default:
		class := c.runtimes[r.Name]
		err = c.change(present, edit, class.read, func() { c.notice(class) })
	}
	return Result{Body: c.show(k, r.Name), Unit: c.unitOf(k, r.Name), Changed: err == nil && present.version != before}, err
}

// edits returns a function that applies a patch to an object's body. Only a server-side apply makes its field manager
// the owner of the fields that it sets.
func edits(k kind, r Request, patch tree) (func(body tree, o owners) error, error) {
	writable := tree{}
	if spec, given := patch["spec"]; given {
		writable["spec"] = spec
	}
	metadata := tree{}
	for _, name := range []string{"labels", "annotations", "finalizers", "ownerReferences"} {
		if value := at(patch, "metadata", name); value != nil {
			metadata[name] = value
		}
	}
	if len(metadata) > 0 {
		writable["metadata"] = metadata
	}
	switch {
	case r.ContentType == patchMerge:
		return func(body tree, _ owners) error { mergePatch(body, writable); return nil }, nil
	case r.ContentType == patchStrategic && k != classRuntimes:
		return func(body tree, _ owners) error { merge(body, writable, true); return nil }, nil
	case r.ContentType == patchApply && r.FieldManager == "":
		return nil, badRequest("PatchOptions.meta.k8s.io %q is invalid: fieldManager: Required value: is required for apply patch", "")
	case r.ContentType == patchApply:
		return func(body tree, o owners) error { return o.apply(body, r.FieldManager, writable, r.Force) }, nil
	}
	return nil, &Refusal{http.StatusUnsupportedMediaType, "UnsupportedMediaType",
		fmt.Sprintf("the body of the request was in an unknown format - accepted media types include: %s, %s", patchMerge, patchApply)}
}

// createApplied handles a server-side apply to an object that does not exist yet, by creating the object.
func (c *Cluster) createApplied(k kind, name, manager string, config tree) error {
	metadata := tree{}
	for _, name := range []string{"labels", "annotations", "ownerReferences"} {
		if value := at(config, "metadata", name); value != nil {
			metadata[name] = value
		}
	}
	body := tree{"metadata": metadata, "spec": config["spec"]}
	body = unlist("", body, false).(tree)
	if k == deployments {
		return c.applyDeployment(name, body, manager, false)
	}
	r := &classRuntime{resource: c.platform.newResource(classRuntimes, name, body)}
	r.owners[manager] = clone(body).(tree)
	r.unit.ID = text(r.labels(), idLabel)
	if err := r.read(body); err != nil {
		return err
	}
	c.runtimes[name] = r
	c.notice(r)
	return nil
}

// read validates the body as the API server would, and decodes its spec into r.spec.
func (r *classRuntime) read(body tree) error {
	var spec runtimeSpec
	if body["spec"] == nil {
		return invalid("ClassRuntime.oaas.io %q is invalid: spec: Required value", r.name)
	}
	if err := decode(body["spec"], &spec); err != nil {
		return invalid("ClassRuntime.oaas.io %q is invalid: spec: %v", r.name, err)
	}
	labels, _ := at(body, "metadata", "labels").(tree)
	if err := checkLabels(classRuntimes, r.name, labels); err != nil {
		return err
	}
	r.spec = spec
	return nil
}

func (c *Cluster) remove(k kind, r Request) (Result, error) {
	present := c.find(k, r.Name)
	if present == nil {
		return Result{}, absent(k, r.Name)
	}
	options := struct {
		GracePeriodSeconds *int
		PropagationPolicy  string
		Preconditions      struct{ UID, ResourceVersion string }
	}{}
	if len(r.Body) > 0 {
		if err := json.Unmarshal(r.Body, &options); err != nil {
			return Result{}, badRequest("the body is no DeleteOptions: %v", err)
		}
	}
	if only := options.Preconditions; only.UID != "" && only.UID != present.uid ||
		only.ResourceVersion != "" && only.ResourceVersion != strconv.FormatUint(present.version, 10) {
		return Result{}, conflict("Operation cannot be fulfilled on %s %q: the precondition does not hold", k.full(), r.Name)
	}
	grace := time.Duration(r.GracePeriodSeconds) * time.Second
	if options.GracePeriodSeconds != nil {
		grace = time.Duration(*options.GracePeriodSeconds) * time.Second
	}
	result := Result{Unit: c.unitOf(k, r.Name), Deleted: true, Body: tree{
		"kind": "Status", "apiVersion": "v1", "status": "Success", "metadata": tree{},
		"details": tree{"name": r.Name, "kind": k.plural, "uid": present.uid},
	}}
	switch k {
	case classRuntimes:
		c.deleteRuntime(c.runtimes[r.Name])
	case deployments:
		c.deleteDeployment(c.deployments[r.Name], -1)
	case replicaSets:
		c.deleteSet(c.set(r.Name), options.PropagationPolicy == "Orphan")
	case claims:
		c.claims[r.Name].deleted = c.platform.time
		c.collect(c.claims[r.Name])
	case pods:
		result.Body = c.show(k, r.Name)
		p := c.pods[r.Name]
		if p.evicted {
			delete(c.pods, p.name)
			c.touch(&p.resource)
			break
		}
		if p.forced = grace == 0 && p.claim != nil; p.forced {
			grace = 2 * time.Second // the kubelet's minimum
		}
		c.endPod(p, grace)
		// The pod's ReplicaSet creates a replacement at once.
		c.roll(p.set.owner)
	}
	return result, nil
}
