package plans

import (
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
)

// WhyNotPassed says why a deployment is no evidence that its version works, or returns "". The text continues a sentence
// that begins with the deployment.
func (s *Subject) WhyNotPassed(node *web.Node) string {
	d, status := &s.Deployment, s.Deployment.RolloutStatus
	failing := slices.IndexFunc(s.RecordedUnits, func(u model.UnitStatus) bool { return u.Verdict().Level == model.VerdictFailing })
	switch {
	case d.PinnedTo() != 0, status.AboutToReturn():
		return "was rolled back; release a fixed version there first"
	case status == nil || status.Generation != d.Generation || !s.isReleased(node):
		return "has not begun to roll out its version yet"
	case status.Phase != model.RolloutComplete:
		return strings.TrimSuffix("has not completed its rollout, which is "+string(status.Phase)+": "+status.Text(), ": ")
	case failing >= 0:
		u := &s.RecordedUnits[failing]
		return "is failing in " + u.Cluster + ": " + u.Verdict().Message
	case status.Reason == model.RolloutFailing:
		return "is failing: " + status.Text()
	case status.Updated == 0:
		return "runs its version in no cluster"
	}
	return ""
}

// isReleased reports whether the newest revision has the content that the deployment asks for. A changed package does
// not change the generation of a follower, so its status may still describe the content before.
func (s *Subject) isReleased(node *web.Node) bool {
	drafted := s.draft(node, false)
	return drafted.err == nil && s.NewestRevision != nil && s.NewestRevision.IsPlannedAs(drafted.made.Template, drafted.made.ClassSpec)
}

// CheckProblem returns why the deployment's rollout check could not be called with its package, or nil.
func (s *Subject) CheckProblem() *model.Problem {
	if s.Deployment.Check() == nil {
		return nil
	}
	return s.Deployment.CheckProblem(&s.pkg)
}
