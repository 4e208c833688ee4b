package plans

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/httpapi/internal/preview"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// DryRunDrain responds with the clusters to which a cluster's deployments would move if it were drained.
func DryRunDrain(rq web.Request) error {
	name, err := rq.PathParam("name")
	if err != nil {
		return err
	}
	if rq.Node.PlanInput == nil {
		return ErrNoPlans()
	}
	answer := model.DrainPlan{ID: name, Would: WouldUpdate, Moves: []model.DrainMove{}}
	var subjects []Subject
	info, err := rq.View(storage.ReadOptions{}, func(r storage.Reader) error {
		subjects, answer.Omitted = subjects[:0], 0
		doc, err := r.Get(storage.ClusterKey(name))
		switch {
		case err != nil:
			return err
		case doc == nil:
			return web.ClusterMissing(name)
		}
		if err := CheckDrainPreview(rq, r); err != nil {
			return err
		}
		return storage.ListDeployments(r, storage.DeploymentQuery{Cluster: name}, "", func(key string, _ []byte) (bool, error) {
			if len(subjects) >= MaxPackagePlans {
				answer.Omitted++
				return true, nil
			}
			subject, err := readAlone(r, key)
			subjects = append(subjects, subject)
			return true, err
		})
	})
	if err != nil {
		return err
	}
	if err := rq.WaitForClusterView(info.Index); err != nil {
		return err
	}
	// Deployments that move first use up capacity for those that follow.
	taken := map[string]int{}
	for _, subject := range subjects {
		if subject.Deployment.DeletionRequestedAt != nil {
			continue
		}
		move, err := planDrainMove(rq.Node, subject, name, taken)
		if err != nil {
			return err
		}
		answer.Moves = append(answer.Moves, move)
	}
	return rq.AnswerLarge(&answer)
}

// CheckDrainPreview calls CheckPreview for a drain of the cluster in the path. It covers the deployments that have units
// there, but not where they would go, which changes with the load of the other clusters.
func CheckDrainPreview(rq web.Request, r storage.Reader) error {
	name, err := rq.PathParam("name")
	if err != nil {
		return err
	}
	var present []preview.Edition
	if err := storage.ListDeployments(r, storage.DeploymentQuery{Cluster: name}, "", func(key string, document []byte) (bool, error) {
		var meta model.Meta
		err := storage.DecodeFields(document, &meta)
		present = append(present, preview.EditionOf(key, meta))
		return true, err
	}); err != nil {
		return err
	}
	return preview.Check(rq, present)
}

// annotateDrains adds to a plan, for each draining cluster, whether the deployment will leave that cluster soon or
// cannot leave it.
func annotateDrains(node *web.Node, subject Subject, clusters []plan.Cluster, answer *Answer) error {
	for i := range clusters {
		if !clusters[i].DrainPending || answer.Reason != "" {
			continue
		}
		name := clusters[i].Name
		move, err := planDrainMove(node, subject, name, map[string]int{})
		if err != nil {
			return err
		}
		reason := "being drained: leaves soon"
		if move.Stays != "" {
			answer.Stranded, answer.Stays = append(slices.Clone(answer.Stranded), name), move.Stays
			reason = "being drained, but can't leave: " + move.Stays
		}
		for v := range answer.Verdicts {
			if verdict := &answer.Verdicts[v]; verdict.Cluster == name {
				verdict.Reasons = append(slices.Clone(verdict.Reasons), reason)
			}
		}
	}
	return nil
}

// planDrainMove plans a deployment without the given cluster, as the dispatcher does during a drain.
func planDrainMove(node *web.Node, subject Subject, cluster string, taken map[string]int) (model.DrainMove, error) {
	move := model.DrainMove{Deployment: subject.Deployment.Key, To: []string{}}
	in := Input(node, subject)
	in.Clusters = slices.Clone(in.Clusters)
	for i := range in.Clusters {
		c := &in.Clusters[i]
		c.Units += taken[c.Name]
		c.Cordoned = c.Cordoned || c.Name == cluster
	}
	in.Deployment.AvoidedClusters = append(slices.Clone(in.Deployment.AvoidedClusters),
		model.AvoidedCluster{Cluster: cluster, Reason: model.AvoidDrain, Message: "the cluster is drained", Since: time.Now()})
	made, err := plan.Make(in)
	var unplannable *plan.Error
	switch {
	case errors.As(err, &unplannable):
		move.Stays = unplannable.Message
		return move, nil
	case err != nil:
		return move, fmt.Errorf("plan deployment %q: %w", subject.Deployment.Key, err)
	case made.Everywhere():
		if _, held := MergeWithUnits(made, subject, in.Clusters).UnitAtStakeIn(cluster); held {
			move.Stays = "its objects there would be lost"
		}
		move.Stops = move.Stays == ""
		return move, nil
	case len(made.Units) == 0 || slices.ContainsFunc(made.Units, func(u model.DeploymentUnit) bool { return u.TargetCluster == cluster }):
		move.Stays = cmp.Or(made.StrandedReason, made.Shortfall, "no other cluster fits")
		return move, nil
	}
	for _, unit := range made.Units {
		if !slices.ContainsFunc(subject.Deployment.PlacedOn, func(p model.PlacedCluster) bool { return p.Cluster == unit.TargetCluster }) {
			move.To = append(move.To, unit.TargetCluster)
			taken[unit.TargetCluster]++
		}
	}
	return move, nil
}
