package httpapi

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/httpapi/internal/tree"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// planAnswer is a plan as clients see it.
type planAnswer struct {
	ID string `json:"id"`
	// Would is what the write would do to the document: create, update, nothing;
	// or roll, when only its units change.
	Would string `json:"would"`
	// Revision is the revision that a rollback would restore.
	Revision uint64 `json:"revision,omitempty"`
	// Reason and Message explain why there is no plan.
	Reason  string `json:"reason,omitempty"`
	Message string `json:"message,omitempty"`

	Units        []model.DeploymentUnit `json:"units"`
	PlacedOn     []model.PlacedCluster  `json:"placed_on"`
	Requirements plan.Requirements      `json:"requirements"`
	Verdicts     []plan.Verdict         `json:"verdicts"`
	// Changes are the steps from the recorded units to the planned ones.
	Changes []plan.Change `json:"changes"`
	// Waves is the order in which the clusters change. It is empty if they all change at once.
	Waves       []plan.Wave `json:"waves,omitempty"`
	Shortfall   string      `json:"shortfall"`
	UnknownEnvs []string    `json:"unknown_envs"`
	// Stranded lists the clusters that the deployment should leave but cannot. Stays has the
	// reason.
	Stranded []string `json:"stranded"`
	Stays    string   `json:"stays,omitempty"`
	Template string   `json:"template"`
	// Waits describes the objects that would be lost, and the clusters where secrets can't be set.
	// Ways lists the user's options for the objects.
	Waits string   `json:"waits,omitempty"`
	Ways  []string `json:"ways,omitempty"`
	// Objects describes where the objects will be stored. Warning concerns the volume of a
	// persistent class.
	Objects string `json:"objects,omitempty"`
	Warning string `json:"warning,omitempty"`
}

// deploymentPlan is the short form of a planAnswer.
type deploymentPlan struct {
	ID      string `json:"id"`
	Would   string `json:"would"`
	Reason  string `json:"reason,omitempty"`
	Message string `json:"message,omitempty"`
	// Changes omits the changes that keep a unit as it is.
	Changes   []plan.Change `json:"changes"`
	Waves     []plan.Wave   `json:"waves,omitempty"`
	Shortfall string        `json:"shortfall,omitempty"`
	Waits     string        `json:"waits,omitempty"`
	Ways      []string      `json:"ways,omitempty"`
}

// plan computes where a deployment should run, from the same input as the dispatcher. Having no
// plan is not an error, because the write would still be accepted.
func (rq request) plan(s planSubject, explain bool) (planAnswer, error) {
	in := rq.s.planInput(s)
	in.Explain = explain
	answer := planAnswer{ID: s.deployment.Key, Would: s.would}
	checked, err := rq.planWithWarnings(in, s.have)
	made := checked.Plan
	answer.Objects, answer.Warning = made.ObjectsText(), checked.warning
	var unplannable *plan.Error
	switch {
	case errors.As(err, &unplannable):
		answer.Reason, answer.Message = unplannable.Reason, unplannable.Message
	case err != nil:
		return answer, fmt.Errorf("plan deployment %q: %w", s.deployment.Key, err)
	default:
		s.have = plan.Adopt(made, s.have)
		made = rq.s.keep(made, s, in.Clusters)
		answer.Changes = plan.Compare(made, s.have)
		if waves := tree.Waves(&s.deployment, s.before, made, s.have, rq.s.deps.Clusters.Cluster); len(waves) > 1 {
			answer.Waves = waves
		}
		if len(made.Stakes) > 0 {
			answer.Waits, answer.Ways = made.StakesText(), made.Ways(s.lose, checked.oldClaim)
		}
		if made.NoAccess != "" {
			answer.Waits = strings.TrimPrefix(answer.Waits+"; "+made.NoAccess, "; ")
		}
	}
	answer.Units, answer.PlacedOn, answer.Requirements = made.Units, made.Placed, made.Requirements
	answer.Verdicts, answer.Shortfall, answer.UnknownEnvs = made.Verdicts, made.Shortfall, made.UnknownEnvs
	answer.Stranded, answer.Stays, answer.Template = made.Stranded, made.Stays, made.Template
	if err := rq.s.judgeDrains(s, in.Clusters, &answer); err != nil {
		return answer, err
	}
	if answer.Would == wouldNothing && slices.ContainsFunc(answer.Changes, changes) {
		answer.Would = wouldRoll
	}
	return answer, nil
}

// planInput returns the input from which the dispatcher would plan a deployment.
func (s *Server) planInput(subject planSubject) plan.Input {
	in := s.deps.PlanInput(subject.deployment, subject.pkg)
	in.Before = subject.before
	return in
}

// hindrance is the condition that an in-place change waits for while some node could not read the
// result.
const hindrance = "all nodes run this release"

// keep merges a plan with the recorded units, as the dispatcher does.
func (s *Server) keep(made plan.Plan, subject planSubject, clusters []plan.Cluster) plan.Plan {
	manners := func(cluster string) plan.Capabilities {
		at, known := slices.BinarySearchFunc(clusters, cluster, func(c plan.Cluster, name string) int { return strings.Compare(c.Name, name) })
		if !known {
			return plan.Capabilities{}
		}
		return clusters[at].Capabilities
	}
	kept := plan.Keep(made, subject.have, manners)
	if !kept.Renames() && len(kept.Leaving) == 0 || subject.format >= storage.ContentFormat ||
		s.deps.Understood == nil || s.deps.Understood(storage.RaiseFormat{}) == nil {
		return kept
	}
	return plan.Keep(made, subject.have, func(cluster string) plan.Capabilities {
		m := manners(cluster)
		m.InPlace = false
		if m.Platform {
			m.Hindrance = hindrance
		}
		return m
	})
}

func changes(c plan.Change) bool { return c.Action != plan.ChangeKeep || c.Waits }

func (a planAnswer) short() deploymentPlan {
	return deploymentPlan{
		ID: a.ID, Would: a.Would, Reason: a.Reason, Message: a.Message, Shortfall: a.Shortfall, Waits: a.Waits, Ways: a.Ways, Waves: a.Waves,
		Changes: slices.DeleteFunc(slices.Clone(a.Changes), func(c plan.Change) bool { return !changes(c) }),
	}
}
