package fleet

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/tree"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// These limits bound the work of building a package's resource tree.
const (
	// maxTreeRollouts limits the rollouts that a tree shows, because each of them needs a plan.
	maxTreeRollouts = 5
	// maxTreeUnits is the number of units after which no further deployment is read.
	maxTreeUnits = 5000
)

// branch is a deployment in a resource tree. subject is the input for planning it, and is set only if the tree shows
// its rollout.
type branch struct {
	tree.Deployment
	subject *plans.Subject
}

// DeploymentTree returns the resource tree of one deployment: its clusters, their units, and the units' parts.
func DeploymentTree(rq web.Request, key string) error {
	replicas, _, err := rq.QueryBool("replicas")
	if err != nil {
		return err
	}
	deployments, err := viewTree(rq, func(storage.Reader) ([]string, error) { return []string{key}, nil })
	if err != nil {
		return err
	}
	root := tree.OfDeployment(deployments[0], rq.Node.Clusters.Cluster)
	if replicas && rq.Node.Kubernetes != nil {
		countPods(rq, root, deployments[0].Units)
	}
	return rq.AnswerLarge(root)
}

// These limit how many clusters are asked for their pods for one tree, and for how long.
const (
	maxCountedClusters = 10
	podCountTimeout    = 2 * time.Second
)

// countPods adds replica counts to the functions in the tree, for the least healthy clusters only, which come first. If
// a cluster does not answer in time, its functions just get no counts. The request must not fail then, because the tree
// is needed most when a cluster is unhealthy.
func countPods(rq web.Request, root model.ResourceNode, units []model.UnitStatus) {
	ctx := rq.TimeoutContext(podCountTimeout)
	defer ctx.Release()
	var asking sync.WaitGroup
	for _, cluster := range root.Children[:min(len(root.Children), maxCountedClusters)] {
		for _, node := range cluster.Children {
			unit := units[slices.IndexFunc(units, func(u model.UnitStatus) bool { return u.Cluster == cluster.Name && u.ID == node.Name })]
			asking.Go(func() {
				counts, _ := rq.Node.Kubernetes.CountPods(ctx, unit)
				for i, part := range node.Children {
					if count, known := counts[part.Name]; known && part.Kind == model.ResourceFunction {
						node.Children[i].Replicas = &count
					}
				}
			})
		}
	}
	asking.Wait()
}

// PackageTree returns the resource tree of a package. If there are too many deployments, the tree has the least healthy
// ones.
func PackageTree(rq web.Request, name string) error {
	var pkg model.Package
	var all []model.DeploymentSummary
	deployments, err := viewTree(rq, func(r storage.Reader) ([]string, error) {
		doc, err := r.Get(storage.PackageKey(name))
		if err != nil {
			return nil, err
		}
		if doc == nil {
			return nil, model.Errorf(model.CodeNotFound, "package %q does not exist", name)
		}
		if pkg, err = model.ParsePackage(bytes.Clone(doc)); err != nil {
			return nil, fmt.Errorf("read package %q: %w", name, err)
		}
		all, err = summariesOf(rq.Node, r, name)
		return tree.SelectDeployments(all), err
	})
	if err != nil {
		return err
	}
	return rq.AnswerLarge(tree.OfPackage(pkg, all, deployments, rq.Node.Clusters.Cluster))
}

// viewTree reads the deployments whose keys choose returns, in one view. It plans their rollouts
// after the view has ended.
func viewTree(rq web.Request, choose func(storage.Reader) ([]string, error)) ([]tree.Deployment, error) {
	opts, err := rq.ReadOptions()
	if err != nil {
		return nil, err
	}
	var branches []branch
	info, err := rq.View(opts, func(r storage.Reader) error {
		keys, err := choose(r)
		if err == nil {
			branches, err = readBranches(r, keys)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	if err := rq.WaitForClusterView(info.Index); err != nil {
		return nil, err
	}
	deployments := make([]tree.Deployment, len(branches))
	for i, b := range branches {
		if b.subject != nil && rq.Node.PlanInput != nil {
			b.Rollout = rolloutOf(rq.Node, b)
		} else if first := firstMember(branches[:i], &b.Document); first >= 0 {
			b.Rollout = deployments[first].Rollout
		}
		deployments[i] = b.Deployment
	}
	return deployments, nil
}

// firstMember returns the index of the branch that already shows the rollout of d's group (deployments of one package
// that share a rollout), or -1. All branches must belong to d's package.
func firstMember(branches []branch, d *model.Deployment) int {
	return slices.IndexFunc(branches, func(b branch) bool { return d.Group() != "" && b.subject != nil && b.Document.Group() == d.Group() })
}

// rolloutOf returns a deployment's rollout as a tree shows it. It plans the deployment without asking the cluster about
// volumes, so that a slow cluster does not slow the tree down. It returns nil if there is no plan; the deployment's
// state says why.
func rolloutOf(node *web.Node, b branch) *model.ResourceRollout {
	subject := *b.subject
	in := plans.Input(node, subject)
	if persistent := subject.Deployment.Persistent(); persistent.Reason == model.ReasonNoVolume {
		in.NoVolume = persistent.Message
	}
	made, err := plan.Make(in)
	if err != nil {
		return nil
	}
	subject.RecordedUnits = plan.AdoptLegacyUnits(made, subject.RecordedUnits)
	made = plans.MergeWithUnits(made, subject, in.Clusters)
	return tree.RolloutOf(plans.ReadRollout(node, subject, in, &made), time.Now())
}

// summariesOf returns the summaries of a package's deployments.
func summariesOf(node *web.Node, r storage.Reader, pkg string) (all []model.DeploymentSummary, err error) {
	err = storage.ListDeployments(r, storage.DeploymentQuery{Package: pkg}, "", func(_ string, doc []byte) (bool, error) {
		var summary model.DeploymentSummary
		text, err := node.Summaries.SummaryOf(doc)
		if err == nil {
			err = json.Unmarshal(text, &summary)
		}
		all = append(all, summary)
		return true, err
	})
	return all, err
}

func readBranches(r storage.Reader, keys []string) ([]branch, error) {
	branches, rollouts, units := make([]branch, len(keys)), 0, 0
	for i, key := range keys {
		if units >= maxTreeUnits {
			return branches[:i], nil
		}
		d, err := readTreeDeployment(r, key)
		if err != nil {
			return nil, err
		}
		branches[i].Deployment, units = d, units+len(d.Units)
		if tree.IsRollingOut(&d.Document) && rollouts < maxTreeRollouts && firstMember(branches[:i], &d.Document) < 0 {
			subject, err := plans.ReadSubject(r, key)
			if err != nil {
				return nil, err
			}
			branches[i].subject = &subject
			rollouts++
		}
	}
	return branches, nil
}

// readTreeDeployment reads a deployment, its units and their revisions.
func readTreeDeployment(r storage.Reader, key string) (d tree.Deployment, err error) {
	if d.Document, err = web.ExistingDeployment(r, key); err != nil {
		return d, err
	}
	if d.Units, err = storage.DecodeUnits(r, key); err != nil {
		return d, err
	}
	numbers := map[uint64]bool{d.Document.Revision: true}
	for _, unit := range d.Units {
		numbers[unit.Revision] = true
	}
	d.Revisions = map[uint64]model.Revision{}
	for number := range numbers {
		revision, found, err := storage.DecodeRevision(r, key, number)
		if err != nil {
			return d, err
		}
		if found {
			d.Revisions[number] = revision
		}
	}
	return d, nil
}
