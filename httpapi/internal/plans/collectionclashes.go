package plans

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// This file finds deployments that would serve the same collection in one cluster. The platform's gateway finds a data
// grid by the name of its collection. If two data grids in a cluster use the same name, each gets some of the calls,
// and so some of the objects. That happens when a user changes a deployment's key in a file.

// arrival is a deployment in the write that may begin to serve a collection in some cluster. hadCollections and
// hadClusters are the collections and the clusters of the deployment's stored version.
type arrival struct {
	*model.Deployment
	hadCollections, hadClusters []string
}

// mayArrive reports whether a change can bring one of a deployment's collections to a cluster.
func mayArrive(before, after *model.Deployment) bool {
	return before.Key == "" || before.DeletionRequestedAt != nil || before.IsWithdrawn() ||
		!slices.Equal(before.Collections(), after.Collections()) || !slices.Equal(before.TargetEnvs, after.TargetEnvs) ||
		!slices.Equal(before.AvailableEnvs, after.AvailableEnvs) || !reflect.DeepEqual(before.Placement, after.Placement)
}

func newArrival(before, after *model.Deployment) arrival {
	a := arrival{Deployment: after}
	if before.Key != "" && before.DeletionRequestedAt == nil {
		a.hadCollections = before.Collections()
		for _, place := range before.PlacedOn {
			a.hadClusters = append(a.hadClusters, place.Cluster)
		}
	}
	return a
}

// holder is a deployment that serves a collection, with the clusters in which it does so.
type holder struct {
	key, project string
	// clusters are the clusters that run the platform's own CRM, and in which the deployment holds objects.
	clusters map[string]bool
}

// clashSearch looks for deployments that would serve the same collection in one cluster. It reads and plans each
// deployment only once.
type clashSearch struct {
	*Review
	rq    web.Request
	index uint64
	after func(key string) (Subject, error)
	known map[string]holder
}

// isPlatform reports whether a registered cluster runs the platform's own CRM.
func (t *clashSearch) isPlatform(cluster string) bool {
	c, _ := t.rq.Node.Clusters.Spec(cluster)
	return runsPlatform(&c)
}

func (v *Review) findCollectionClashes(rq web.Request, index uint64, after func(key string) (Subject, error)) error {
	t := clashSearch{v, rq, index, after, map[string]holder{}}
	if len(v.arriving) == 1 { // one plan costs less than a scan of all deployments
		if ours, err := t.holder(v.arriving[0].Key); err != nil || len(ours.clusters) == 0 {
			return err
		}
	}
	keys, err := t.keysByCollection()
	if err != nil {
		return err
	}
	told := map[string]bool{}
	for _, a := range v.arriving {
		for _, collection := range a.Collections() {
			if len(keys[collection]) < 2 || told[collection] {
				continue
			}
			if told[collection], err = t.checkCollection(a, collection, keys[collection]); err != nil {
				return err
			}
		}
	}
	return nil
}

// view reads the state of all projects, because the names of collections are not separated by project.
func (t *clashSearch) view(fn func(storage.Reader) error) error {
	ctx := t.rq.TimeoutContext(t.rq.Node.LiveConfig.Load().RequestTimeout)
	defer ctx.Release()
	_, err := t.rq.Node.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale, MinIndex: t.index}, fn)
	return err
}

// keysByCollection maps each collection of the arriving deployments to the keys of all deployments that use it after
// the write.
func (t *clashSearch) keysByCollection() (keys map[string][]string, _ error) {
	add := func(key string, collections []string) {
		for _, name := range collections {
			if others, isWanted := keys[name]; isWanted {
				keys[name] = append(others, key)
			}
		}
	}
	err := t.view(func(r storage.Reader) error {
		keys = map[string][]string{}
		for _, a := range t.arriving {
			for _, name := range a.Collections() {
				keys[name] = nil
			}
		}
		return storage.ListDeployments(r, storage.DeploymentQuery{}, "", func(key string, document []byte) (bool, error) {
			collections, err := grids.StoredCollections(document)
			if t.written[key] == nil {
				add(key, collections)
			}
			return true, err
		})
	})
	for i := range t.write.Set.Deployments {
		add(t.write.Set.Deployments[i].Key, t.write.Set.Deployments[i].Collections())
	}
	return keys, err
}

// checkCollection adds a finding if deployment a would begin to serve collection in a cluster where one of the
// deployments in keys also serves it. It reports whether it found a clash with another project, which is the worst case
// and ends the search for this collection. Within one project, only the first clash is reported.
func (t *clashSearch) checkCollection(a arrival, collection string, keys []string) (isWorst bool, _ error) {
	ours, err := t.holder(a.Key)
	if err != nil {
		return false, err
	}
	var fresh []string
	for cluster := range ours.clusters {
		if !slices.Contains(a.hadCollections, collection) || !slices.Contains(a.hadClusters, cluster) {
			fresh = append(fresh, cluster)
		}
	}
	slices.Sort(fresh)
	for _, key := range keys {
		if key == a.Key || len(fresh) == 0 {
			continue
		}
		theirs, err := t.holder(key)
		if err != nil {
			return false, err
		}
		if at := slices.IndexFunc(fresh, func(cluster string) bool { return theirs.clusters[cluster] }); at >= 0 && t.report(ours, theirs, collection, fresh[at]) {
			return true, nil
		}
	}
	return false, nil
}

// report adds the finding that two deployments clash, and reports whether they belong to different projects.
func (t *clashSearch) report(ours, theirs holder, collection, cluster string) bool {
	isForeign := theirs.project != ours.project
	isTold := func(f Finding) bool { return f.Kind == manifest.MistakeCollection && f.Subject == collection }
	if !isForeign && slices.ContainsFunc(t.findings, isTold) {
		return false
	}
	who, advice := "deployment "+theirs.key, ". Keep the key "+theirs.key+", or give this one another name in odgm.collections"
	if isForeign {
		who, advice = "a deployment of another project", ". Give it another name in odgm.collections"
		if seenBy(t.rq)(theirs.project) {
			who = fmt.Sprintf("deployment %s of project %s", theirs.key, theirs.project)
		}
	}
	text := fmt.Sprintf("%s serves the collection %s in cluster %s too, so two data grids would each get some of its objects", who, collection, cluster)
	t.add(manifest.MistakeCollection, collection, model.Problem{Path: "deployment/" + ours.key, Message: text}, advice, false).HarmsOtherProject = isForeign
	return isForeign
}

// holder returns where a deployment holds objects after the write.
func (t *clashSearch) holder(key string) (h holder, err error) {
	if h, isKnown := t.known[key]; isKnown {
		return h, nil
	}
	var s Subject
	if t.written[key] != nil && !t.write.Unchanged["deployment/"+key] {
		s, err = t.after(key)
	} else {
		err = t.view(func(r storage.Reader) (err error) {
			s, err = readAlone(r, key)
			return err
		})
	}
	switch {
	case model.CodeOf(err) == model.CodeNotFound, err == nil && (s.Deployment.Key == "" || s.Deployment.DeletionRequestedAt != nil):
		return h, nil
	case err != nil:
		return h, err
	}
	h = holder{key, cmp.Or(s.Deployment.Project, model.DefaultProject), t.clustersOf(s)}
	t.known[key] = h
	return h, nil
}

func (t *clashSearch) clustersOf(s Subject) map[string]bool {
	drafted, isLeaving := s.draft(t.rq.Node, false), t.write.Leaving[s.Deployment.Key]
	holds := map[string]bool{}
	for i := range drafted.made.Units {
		holds[drafted.made.Units[i].TargetCluster] = drafted.made.Stateful && !isLeaving
	}
	for i := range s.RecordedUnits {
		u := &s.RecordedUnits[i]
		// A PersistentVolumeClaim keeps its objects after its deployment is deleted, and a new deployment with another
		// key would start without them. A unit with a volume therefore counts even if this write deletes its
		// deployment.
		if u.Phase != model.UnitDeleting && (u.Volume != nil || u.Stateful && drafted.err != nil && !isLeaving) {
			holds[u.Cluster] = true
		}
	}
	maps.DeleteFunc(holds, func(cluster string, isHeld bool) bool { return !isHeld || !t.isPlatform(cluster) })
	// The plan does not know the clusters that this same write registers, so add them here.
	d := &s.Deployment
	class, _ := d.ClassIn(&s.pkg)
	for _, c := range t.write.Set.Clusters {
		takesAll := d.Everywhere() && len(d.TargetEnvs)+len(d.AvailableEnvs)+len(d.Placement.Selector)+len(d.Placement.Requirements) == 0
		isNewPlatform := runsPlatform(&c) && !t.isPlatform(c.Name)
		isTarget := takesAll || slices.Contains(d.TargetEnvs, c.Name)
		if isNewPlatform && isTarget && !isLeaving && plan.HasObjects(d, class) {
			holds[c.Name] = true
		}
	}
	return holds
}
