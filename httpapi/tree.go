package httpapi

import (
	"bytes"
	"encoding/json"
	"fmt"

	"slices"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/httpapi/internal/tree"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// These bound the work for the tree of a package.
const (
	// mostRollouts is the number of its rollouts. Each needs a plan.
	mostRollouts = 5
	// mostTreeUnits is the number of units after which no further deployment is read.
	mostTreeUnits = 5000
)

// branch is a deployment in a tree. subject is set if its rollout is to be shown.
type branch struct {
	tree.Deployment
	subject *planSubject
}

// handleDeploymentTree returns the tree of one deployment.
func (s *Server) handleDeploymentTree(rq request) error {
	key, err := rq.pathParam("key")
	if err != nil {
		return err
	}
	replicas, _, err := rq.queryBool("replicas")
	if err != nil {
		return err
	}
	deployments, err := rq.viewTree(func(storage.Reader) ([]string, error) { return []string{key}, nil })
	if err != nil {
		return err
	}
	root := tree.OfDeployment(deployments[0], s.deps.Clusters.Cluster)
	if replicas && s.deps.Kubernetes != nil {
		rq.countPods(root, deployments[0].Units)
	}
	return rq.answerLarge(root)
}

// These bound the questions to Kubernetes for one tree.
const (
	mostCountedClusters = 10
	countingTime        = 2 * time.Second
)

// countPods adds the replicas to the functions in a deployment's worst clusters. A function stays
// without them if its cluster does not answer in time: the tree is needed most when a cluster is ill.
func (rq request) countPods(root model.ResourceNode, units []model.UnitStatus) {
	ctx := rq.deadline(countingTime)
	defer ctx.release()
	var asking sync.WaitGroup
	for _, cluster := range root.Children[:min(len(root.Children), mostCountedClusters)] {
		for _, node := range cluster.Children {
			unit := units[slices.IndexFunc(units, func(u model.UnitStatus) bool { return u.Cluster == cluster.Name && u.ID == node.Name })]
			asking.Go(func() {
				counts, _ := rq.s.deps.Kubernetes.CountPods(ctx, unit)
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

// handlePackageTree returns the tree of a package, with its worst deployments.
func (s *Server) handlePackageTree(rq request) error {
	name, err := rq.pathParam("name")
	if err != nil {
		return err
	}
	var pkg model.Package
	var all []model.DeploymentSummary
	deployments, err := rq.viewTree(func(r storage.Reader) ([]string, error) {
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
		all, err = s.summariesOf(r, name)
		return tree.Choose(all), err
	})
	if err != nil {
		return err
	}
	return rq.answerLarge(tree.OfPackage(pkg, all, deployments, s.deps.Clusters.Cluster))
}

// viewTree reads the deployments whose keys choose returns, in one view. It plans their rollouts
// after the view has ended.
func (rq request) viewTree(choose func(storage.Reader) ([]string, error)) ([]tree.Deployment, error) {
	opts, err := rq.readOptions()
	if err != nil {
		return nil, err
	}
	var branches []branch
	info, err := rq.view(opts, func(r storage.Reader) error {
		keys, err := choose(r)
		if err == nil {
			branches, err = readBranches(r, keys)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	if err := rq.awaitInventory(info.Index); err != nil {
		return nil, err
	}
	deployments := make([]tree.Deployment, len(branches))
	for i, b := range branches {
		if b.subject != nil && rq.s.deps.PlanInput != nil {
			b.Rollout = rq.s.rolloutOf(b)
		}
		deployments[i] = b.Deployment
	}
	return deployments, nil
}

// rolloutOf plans a deployment without asking its cluster about volumes: the tree must not be slow
// when a cluster is. It returns nil if there is no plan; the deployment's state says why.
func (s *Server) rolloutOf(b branch) *model.ResourceRollout {
	subject := *b.subject
	in := s.planInput(subject)
	if persistent := subject.deployment.Persistent(); persistent.Reason == model.ReasonNoVolume {
		in.NoVolume = persistent.Message
	}
	made, err := plan.Make(in)
	if err != nil {
		return nil
	}
	subject.have = plan.Adopt(made, subject.have)
	made = s.keep(made, subject, in.Clusters)
	return tree.RolloutOf(b.Deployment, subject.before, made, s.deps.Clusters.Cluster)
}

// summariesOf returns the summaries of a package's deployments.
func (s *Server) summariesOf(r storage.Reader, pkg string) (all []model.DeploymentSummary, err error) {
	err = storage.ListDeployments(r, storage.DeploymentQuery{Package: pkg}, "", func(_ string, doc []byte) (bool, error) {
		var summary model.DeploymentSummary
		text, err := s.summaries.of(doc)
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
		if units >= mostTreeUnits {
			return branches[:i], nil
		}
		d, err := readTreeDeployment(r, key)
		if err != nil {
			return nil, err
		}
		branches[i].Deployment, units = d, units+len(d.Units)
		if tree.RollsOut(&d.Document) && rollouts < mostRollouts {
			subject, err := readSubject(r, key)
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
	var found bool
	if d.Document, found, err = readDeployment(r, key); err != nil {
		return d, err
	}
	if !found {
		return d, deploymentMissing(key)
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
