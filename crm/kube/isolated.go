package kube

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/model"
)

// A restore of a backup reads and writes a claim (PersistentVolumeClaim) that no unit serves from; such a claim is "set
// aside", see claimpair.go. It does so through an isolated data grid: a copy of the unit's data grid that only a
// port-forward can reach. The copy has none of the labels by which Services, the CRM and this package find data grids.

// isolatedLabel is on the Deployment and the pod of an isolated data grid. Its value is the name of the volume.
const isolatedLabel = "oprc-pm/isolated"

// unspoolContainer is the init container that adds the spooled objects to the data grid's files. Some restored objects
// can't be written through the data grid's API, so the guard (our sidecar in the data grid's pod) collects them on the
// volume, in what we call the spool.
const unspoolContainer = "unspool"

// guardStartTimeout is how long a restore waits for the guard sidecar, through which it reads and writes objects, to
// start. After that, the restore calls the data grid directly.
const guardStartTimeout = time.Minute

// volume returns the name of the unit's original claim. Plans keep using that name for the volume, whichever of its two
// claims holds the objects.
func (r *Restoration) volume() string { return model.BaseClaim(r.Claim) }

func (r *Restoration) isolatedName() string { return r.volume() + "-isolated" }

// Open starts the isolated data grid on a claim that is set aside, and returns the data grid once it has opened all
// shards. If unspool is set, the init container unspoolContainer first adds the spooled objects to the data grid's
// files. Never set unspool for a claim that a unit has served from.
func (r *Restoration) Open(ctx context.Context, claim string, unspool bool) (none model.RunningGrid, _ error) {
	pair, err := r.n.claimsOf(ctx, claim)
	if err != nil {
		return none, err
	}
	c := pair.named(claim)
	if c == nil || c.Metadata.deleting() || pair.aside(c) == "" {
		return none, notYet("claim %s is gone, or is no longer set aside", claim)
	}
	fits := func(s *podSpec) bool { return s.claim() == claim && (!unspool || s.named(unspoolContainer) != nil) }
	d, err := get[deployment](ctx, r.n, deployments, r.isolatedName())
	switch {
	case errors.Is(err, ErrNotFound):
		return none, cmp.Or(r.startIsolated(ctx, claim, unspool), errIsolatedStarts)
	case err != nil:
		return none, err
	case d.Metadata.deleting() || !fits(&d.Spec.Template.Spec):
		return none, cmp.Or(r.stopIsolated(ctx), errIsolatedStarts)
	}
	own, err := list[pod](ctx, r.n, pods, isolatedLabel, r.volume())
	if err != nil {
		return none, err
	}
	own = slices.DeleteFunc(own, func(p pod) bool { return !fits(&p.Spec) })
	if !anyReady(own) {
		return none, isolatedTrouble(&d, own, c)
	}
	grid, err := runningGrid(own)
	if err != nil {
		return none, err
	}
	if guard := gridOf(own).Guard; guard.Exists && !guard.Runs && r.n.waits.lasted("guard "+grid.Process) < guardStartTimeout {
		return none, errIsolatedStarts
	}
	return grid, r.awaitShards(ctx, own, grid)
}

var errIsolatedStarts = notYet("the isolated data grid is starting")

// isolatedTrouble explains why an isolated data grid has no ready pod.
func isolatedTrouble(d *deployment, own []pod, c *claim) error {
	isUnscheduled := func(p pod) bool {
		_, _, isVolume := scheduling(find(p.Status.Conditions, "PodScheduled").Message)
		return isVolume
	}
	if !c.bound() && slices.ContainsFunc(own, isUnscheduled) {
		return notYet("claim %s waits for a volume of %s and storage class %q; the site needs room for a second claim",
			c.Metadata.Name, c.Spec.Resources.Requests.Storage, c.class())
	}
	if trouble := explain(d, own); trouble.Message != "" {
		return notYet("the isolated data grid does not start: %s", shorten(oneLine(trouble.Message)))
	}
	return errIsolatedStarts
}

// awaitShards returns ErrNotYet until a data grid has opened all its shards on a disk.
func (r *Restoration) awaitShards(ctx context.Context, own []pod, grid model.RunningGrid) error {
	g, err := r.n.dataGridAmong(ctx, own)
	if err != nil {
		return err
	}
	defer g.Close()
	var shards []Shard
	for _, c := range grid.Collections {
		for _, partition := range c.Held {
			shards = append(shards, Shard{c.Name, partition})
		}
	}
	open, err := g.countOpen(ctx, shards)
	if err == nil && open < len(shards) {
		return notYet("the isolated data grid has opened %d of %d shards", open, len(shards))
	}
	return err
}

// startIsolated creates the Deployment of the isolated data grid. Kubernetes deletes it with the unit.
func (r *Restoration) startIsolated(ctx context.Context, claim string, unspool bool) error {
	u, err := r.n.changeable(ctx, r.Unit.ID)
	if err != nil {
		return err
	}
	if grid := u.grid(); grid == nil || grid.unwritten() {
		return notYet("the unit has no data grid now")
	}
	pod, err := r.n.podTemplate(ctx, gridName(u.base))
	if err != nil {
		return err
	}
	own, err := r.n.gridPods(ctx, u.base)
	if err != nil {
		return err
	}
	var agent tunnel.GuardImage
	if err := r.n.askAgent(ctx, tunnel.GuardPath, &agent); err != nil {
		return err
	}
	if image := gridOf(own).GuardImage; r.n.site() == nil && image != "" {
		agent = tunnel.GuardImage{Image: image, ServesObjects: true} // the cluster has pulled this one
	}
	if err := isolate(pod, claim, agent); err != nil {
		return err
	}
	if unspool {
		first := maps.Clone(itemNamed(pod["containers"], guardContainer))
		if first == nil {
			return notYet("the data grid has lost its guard, which must write some of the objects")
		}
		first["name"], first["args"] = unspoolContainer, []any{"unspool", string(model.SyncPeriodic), model.VolumeMount}
		pod["initContainers"] = []any{first}
	}
	// Use the image that the unit's data grid runs, because that data grid will read the files that the isolated one
	// writes.
	itemNamed(pod["containers"], gridContainer)["image"] = cmp.Or(gridOf(own).Image, u.grid().gridImage())
	return r.n.makeHelper(ctx, r.isolatedName(), map[string]any{isolatedLabel: r.volume()}, u.asOwner(), pod)
}

// isolate edits the spec of a data grid's pod, so that it becomes an isolated data grid that mounts the given claim.
func isolate(pod map[string]any, claim string, agent tunnel.GuardImage) error {
	container, volume := itemNamed(pod["containers"], gridContainer), itemNamed(pod["volumes"], "data")
	if container == nil || volume == nil {
		return invalid("the data grid runs without its volume")
	}
	// With these settings for Zenoh, the platform's messaging layer, the data grid discovers no router and no other
	// data grid, so no gateway sends calls to it.
	env := []any{
		map[string]any{"name": "OPRC_ZENOH_MODE", "value": "peer"},
		map[string]any{"name": "OPRC_ZENOH_SCOUTING_MULTICAST_ENABLED", "value": "false"},
	}
	inherited, _ := container["env"].([]any)
	for _, item := range inherited {
		variable, _ := item.(map[string]any)
		if name, _ := variable["name"].(string); !strings.HasPrefix(name, "OPRC_ZENOH_") {
			env = append(env, variable)
		}
	}
	if collections := itemNamed(env, "ODGM_COLLECTION"); collections != nil {
		text, _ := collections["value"].(string)
		var err error
		if collections["value"], err = withoutMethods(text); err != nil {
			return err
		}
	}
	container["env"], container["imagePullPolicy"] = env, "IfNotPresent"
	delete(container, "envFrom")
	// Remove the memory limit. The data grid reads all objects from the spool into memory at once, which may take more
	// than the class's limit allows.
	resources, _ := container["resources"].(map[string]any)
	limits, _ := resources["limits"].(map[string]any)
	delete(limits, "memory")
	containers := []any{container}
	// Keep the guard container, but only to serve objects. The cluster's policies have admitted the unit's guard, so
	// they admit this copy too.
	if server := itemNamed(pod["containers"], guardContainer); server != nil && agent.ServesObjects {
		server["image"], server["args"] = agent.Image, []any{"objects", string(model.SyncPeriodic), model.VolumeMount}
		containers = append(containers, server)
	}
	// The guard's init container would mark the data grid's journal files so that each write is synced to disk. Without
	// that container, a new claim is filled without a sync for each write.
	delete(pod, "initContainers")
	delete(pod, "shareProcessNamespace")
	volume["persistentVolumeClaim"] = map[string]any{"claimName": claim}
	pod["containers"], pod["terminationGracePeriodSeconds"] = containers, int64(shortGrace)
	return nil
}

// withoutMethods removes the method routes from the value of the environment variable ODGM_COLLECTION. A data grid then
// compiles no module, and calls no function.
func withoutMethods(text string) (string, error) {
	var collections []map[string]json.RawMessage // the ids of shards don't fit into a float
	if err := json.Unmarshal([]byte(text), &collections); err != nil {
		return "", invalid("the variable ODGM_COLLECTION of the data grid cannot be read: %v", err)
	}
	for _, collection := range collections {
		delete(collection, "invocations")
	}
	encoded, err := json.Marshal(collections)
	return string(encoded), err
}

// itemNamed returns the item of a decoded JSON list whose field "name" has the given value, or nil.
func itemNamed(list any, name string) map[string]any {
	items, _ := list.([]any)
	for _, item := range items {
		if object, _ := item.(map[string]any); object["name"] == name {
			return object
		}
	}
	return nil
}

// Restart deletes the pod of the isolated data grid that Open has returned.
func (r *Restoration) Restart(ctx context.Context, grid model.RunningGrid) error {
	err := r.n.failed("delete", pods, r.n.of(pods).Delete(ctx, grid.Pod, metav1.DeleteOptions{}))
	if errors.Is(err, ErrNotFound) {
		return nil
	}
	return err
}

// Close removes the isolated data grid, and returns ErrNotYet until its pod has released the claim.
func (r *Restoration) Close(ctx context.Context) error {
	if err := r.stopIsolated(ctx); err != nil {
		return err
	}
	own, err := list[pod](ctx, r.n, pods, isolatedLabel, r.volume())
	switch {
	case err != nil, len(own) == 0:
		return err
	case onLostMachines(own):
		return lostMachine(own)
	}
	return notYet("the isolated data grid is stopping")
}

func (r *Restoration) stopIsolated(ctx context.Context) error {
	return r.n.deleteDeployment(ctx, r.isolatedName())
}
