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

// Answer is a deployment's plan as the API returns it: where the deployment would run, and how its units would change.
type Answer struct {
	model.Plan
	// IsPaused means that no cluster changes until a user resumes the rollout. Only some short forms report it.
	IsPaused bool `json:"-"`
	// unaffected is the value for DeploymentPlan.Unaffected. Only the short form of a plan reports it; see Short.
	unaffected bool
}

// DeploymentPlan is the short form of an Answer, for lists of plans.
type DeploymentPlan struct {
	ID string `json:"id"`
	// Would is what the write would do: "create", "update", "nothing", or "roll" if only the units change.
	Would   string `json:"would"`
	Reason  string `json:"reason,omitempty"`
	Message string `json:"message,omitempty"`
	// Changes omits the changes that keep a unit as it is.
	Changes      []model.PlanChange `json:"changes"`
	Group        *model.GroupPlan   `json:"group,omitempty"`
	Waves        []model.Wave       `json:"waves,omitempty"`
	HeldClusters []string           `json:"held,omitempty"`
	// Shortfall explains why fewer clusters were chosen than needed. It is empty if there are enough.
	Shortfall   string   `json:"shortfall,omitempty"`
	WaitReason  string   `json:"waits,omitempty"`
	WaitOptions []string `json:"ways,omitempty"`
	// Images has the images and modules of the planned units, by the ids of the units.
	Images map[string][]string `json:"images,omitempty"`
	// Unaffected means that the write of the package does not change what the deployment runs. Any entries in Changes
	// are then left over from an earlier write.
	Unaffected bool `json:"unaffected,omitempty"`
}

// Make computes where a deployment should run, from the same input that the leader's dispatcher uses. If the deployment
// can't be placed, the Answer says why, and there is no error, because the store would still accept the deployment.
func Make(rq web.Request, s Subject, explain bool) (Answer, error) {
	drafted := s.draft(rq.Node, explain)
	in := drafted.in
	answer := Answer{Plan: model.Plan{ID: s.Deployment.Key, Would: s.Would}}
	checked, err := planWithWarnings(rq, drafted, s.RecordedUnits)
	made := checked.Plan
	answer.Objects, answer.Warning = made.ObjectsText(), checked.warning
	var unplannable *plan.Error
	switch {
	case errors.As(err, &unplannable):
		answer.Reason, answer.Message, answer.NeedsAccess = unplannable.Reason, unplannable.Message, unplannable.NeedsAccess
		if s.Deployment.Group() != "" {
			answer.show(s.rollout(rq.Node, in, nil).preview())
		}
	case err != nil:
		return answer, fmt.Errorf("plan deployment %q: %w", s.Deployment.Key, err)
	default:
		s.RecordedUnits = plan.AdoptLegacyUnits(made, s.RecordedUnits)
		made = MergeWithUnits(made, s, in.Clusters)
		answer.Changes = plan.Compare(made, s.RecordedUnits)
		rolled := s.rollout(rq.Node, in, &made)
		answer.show(rolled.preview())
		answer.unaffected = s.Would == WouldNothing && (s.Deployment.PinnedClass() != nil || s.NewestRevision != nil && s.NewestRevision.IsPlannedAs(made.Template, made.ClassSpec))
		answer.Undone = s.undone(&made, rolled)
		if text := s.interimWarning(rolled.whole.Clusters); text != "" {
			answer.Warning = strings.TrimPrefix(answer.Warning+"; "+text, "; ")
		}
		if len(made.UnitsAtStake) > 0 {
			answer.Waits, answer.Ways = made.ObjectLossText(), made.ObjectLossOptions(s.LoseObjectsHint, checked.oldClaim)
		}
		if made.BlockedReason != "" {
			answer.Waits = strings.TrimPrefix(answer.Waits+"; "+made.BlockedReason, "; ")
		}
	}
	answer.Units, answer.PlacedOn, answer.Requirements = made.Units, made.Placed, made.Requirements
	answer.Verdicts, answer.Shortfall, answer.UnknownEnvs = made.Verdicts, made.Shortfall, made.UnknownEnvs
	answer.Stranded, answer.Stays, answer.Template = made.Stranded, made.StrandedReason, made.Template
	if err := annotateDrains(rq.Node, s, in.Clusters, &answer); err != nil {
		return answer, err
	}
	if answer.Would == WouldNothing && slices.ContainsFunc(answer.Changes, ChangesUnit) {
		answer.Would = wouldRoll
	}
	return answer, nil
}

func (a *Answer) show(o rolloutPreview) { a.Group, a.Waves, a.Held = o.group, o.waves, o.held }

// Input returns the input from which the dispatcher would plan a deployment.
func Input(node *web.Node, subject Subject) plan.Input {
	in := node.PlanInput(subject.Deployment, subject.pkg)
	in.LastRevision, in.RecordedUnits = subject.NewestRevision, subject.RecordedUnits
	return in
}

// MergeWithUnits merges a new plan with the deployment's recorded units, as the dispatcher does with plan.MatchRecorded.
func MergeWithUnits(made plan.Plan, subject Subject, clusters []plan.Cluster) plan.Plan {
	manners := func(cluster string) plan.Capabilities {
		at, known := slices.BinarySearchFunc(clusters, cluster, func(c plan.Cluster, name string) int { return strings.Compare(c.Name, name) })
		if !known {
			return plan.Capabilities{}
		}
		return clusters[at].Capabilities
	}
	return plan.MatchRecorded(made, subject.RecordedUnits, manners)
}

// ChangesUnit reports whether a step of a plan changes a unit, now or later.
func ChangesUnit(c model.PlanChange) bool { return c.Action != plan.ChangeKeep || c.Waits }

// Short returns the part of the answer that a list of plans shows.
func (a Answer) Short() DeploymentPlan {
	return DeploymentPlan{
		ID: a.ID, Would: a.Would, Reason: a.Reason, Message: a.Message, Shortfall: a.Shortfall, WaitReason: a.Waits, WaitOptions: a.Ways,
		Group: a.Group, Waves: a.Waves, HeldClusters: a.Held, Unaffected: a.unaffected, Images: model.ImagesOfUnits(a.Units),
		Changes: slices.DeleteFunc(slices.Clone(a.Changes), func(c model.PlanChange) bool { return !ChangesUnit(c) }),
	}
}

// Rollback describes a rollback of one deployment.
type Rollback struct {
	// Revision is the revision that the rollback restores. RestoredDocument is set if the restored document differs
	// from that revision's, because it keeps the current selection of sites.
	Revision         uint64
	RestoredDocument *model.Deployment
	// Notice says why the rollback does less than the user may expect.
	Notice string
}
