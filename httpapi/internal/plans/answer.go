package plans

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
)

// Answer is a plan as clients see it.
type Answer struct {
	model.Plan
	// unaffected is reported only by Short.
	unaffected bool
}

// DeploymentPlan is the short form of a Answer.
type DeploymentPlan struct {
	ID      string `json:"id"`
	Would   string `json:"would"`
	Reason  string `json:"reason,omitempty"`
	Message string `json:"message,omitempty"`
	// Changes omits the changes that keep a unit as it is.
	Changes   []model.PlanChange `json:"changes"`
	Group     *model.GroupPlan   `json:"group,omitempty"`
	Waves     []model.Wave       `json:"waves,omitempty"`
	Held      []string           `json:"held,omitempty"`
	Shortfall string             `json:"shortfall,omitempty"`
	Waits     string             `json:"waits,omitempty"`
	Ways      []string           `json:"ways,omitempty"`
	// Images has the images and modules of the planned units, by the ids of the units.
	Images map[string][]string `json:"images,omitempty"`
	// Unaffected means that the write of the package gives the deployment no new content. Its changes are those of an
	// earlier write.
	Unaffected bool `json:"unaffected,omitempty"`
}

// Make computes where a deployment should run, from the same input as the dispatcher. Having no
// plan is not an error, because the write would still be accepted.
func Make(rq web.Request, s Subject, explain bool) (Answer, error) {
	drafted := s.draft(rq.Node, explain)
	in := drafted.in
	answer := Answer{Plan: model.Plan{ID: s.Deployment.Key, Would: s.Would}}
	checked, err := planWithWarnings(rq, drafted, s.Have)
	made := checked.Plan
	answer.Objects, answer.Warning = made.ObjectsText(), checked.warning
	var unplannable *plan.Error
	switch {
	case errors.As(err, &unplannable):
		answer.Reason, answer.Message, answer.NeedsAccess = unplannable.Reason, unplannable.Message, unplannable.NeedsAccess
		if s.Deployment.Group() != "" {
			answer.show(s.rollout(rq.Node, in, nil).look())
		}
	case err != nil:
		return answer, fmt.Errorf("plan deployment %q: %w", s.Deployment.Key, err)
	default:
		s.Have = plan.Adopt(made, s.Have)
		made = Keep(made, s, in.Clusters)
		answer.Changes = plan.Compare(made, s.Have)
		rolled := s.rollout(rq.Node, in, &made)
		answer.show(rolled.look())
		answer.unaffected = s.Would == WouldNothing && (s.Deployment.PinnedClass() != nil || s.Before != nil && s.Before.IsPlannedAs(made.Template, made.ClassSpec))
		answer.Undone = s.undone(&made, rolled)
		if len(made.Stakes) > 0 {
			answer.Waits, answer.Ways = made.StakesText(), made.Ways(s.Lose, checked.oldClaim)
		}
		if made.NoAccess != "" {
			answer.Waits = strings.TrimPrefix(answer.Waits+"; "+made.NoAccess, "; ")
		}
	}
	answer.Units, answer.PlacedOn, answer.Requirements = made.Units, made.Placed, made.Requirements
	answer.Verdicts, answer.Shortfall, answer.UnknownEnvs = made.Verdicts, made.Shortfall, made.UnknownEnvs
	answer.Stranded, answer.Stays, answer.Template = made.Stranded, made.Stays, made.Template
	if err := judgeDrains(rq.Node, s, in.Clusters, &answer); err != nil {
		return answer, err
	}
	if answer.Would == WouldNothing && slices.ContainsFunc(answer.Changes, Changes) {
		answer.Would = wouldRoll
	}
	return answer, nil
}

func (a *Answer) show(o outlook) { a.Group, a.Waves, a.Held = o.group, o.waves, o.held }

// Input returns the input from which the dispatcher would plan a deployment.
func Input(node *web.Node, subject Subject) plan.Input {
	in := node.PlanInput(subject.Deployment, subject.pkg)
	in.Before, in.Have = subject.Before, subject.Have
	return in
}

// Keep merges a plan with the recorded units, as the dispatcher does.
func Keep(made plan.Plan, subject Subject, clusters []plan.Cluster) plan.Plan {
	manners := func(cluster string) plan.Capabilities {
		at, known := slices.BinarySearchFunc(clusters, cluster, func(c plan.Cluster, name string) int { return strings.Compare(c.Name, name) })
		if !known {
			return plan.Capabilities{}
		}
		return clusters[at].Capabilities
	}
	return plan.Keep(made, subject.Have, manners)
}

// Changes reports whether a step of a plan changes a unit, now or later.
func Changes(c model.PlanChange) bool { return c.Action != plan.ChangeKeep || c.Waits }

// Short returns the part of the answer that a list of plans shows.
func (a Answer) Short() DeploymentPlan {
	return DeploymentPlan{
		ID: a.ID, Would: a.Would, Reason: a.Reason, Message: a.Message, Shortfall: a.Shortfall, Waits: a.Waits, Ways: a.Ways,
		Group: a.Group, Waves: a.Waves, Held: a.Held, Unaffected: a.unaffected, Images: model.ImagesOfUnits(a.Units),
		Changes: slices.DeleteFunc(slices.Clone(a.Changes), func(c model.PlanChange) bool { return !Changes(c) }),
	}
}

// Return describes a rollback.
type Return struct {
	// Revision is the revision that it restores. Restores is set if the document differs from that revision's, because it
	// keeps the sites of today.
	Revision uint64
	Restores *model.Deployment
	// Notice says why it does less than its user may expect.
	Notice string
}
