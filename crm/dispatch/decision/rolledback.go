package decision

import (
	"slices"

	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/model"
)

// automaticRollback describes the rollback that the leader made on its own, for the status. It returns the zero value
// if there was none, or if a user has since changed a deployment in g or its package.
func (g Group) automaticRollback(situations rollout.Group) (none model.AutomaticRollback) {
	for i, in := range g {
		if !in.Stored.isAsRolledBack(&situations[i].Update) {
			return none
		}
	}
	at := slices.IndexFunc(g, func(in Input) bool { return in.Stored.Deployment.RolloutStatus.AboutToReturn() })
	if at < 0 {
		return g[0].Stored.Deployment.RolloutStatus.RolledBack
	}
	givenUp := g[at].Stored.Deployment.RolloutStatus
	why := g[at].rejection(givenUp)
	return model.AutomaticRollback{Revision: givenUp.Revision, At: why.At, Cause: why.Cause, Cluster: why.Cluster}
}

// isAsRolledBack reports whether update, the newest revision, is a rollback, and nothing else has changed since the
// last decision.
func (s Stored) isAsRolledBack(update *model.Revision) bool {
	d, was := &s.Deployment, s.Deployment.RolloutStatus
	switch {
	case was == nil, s.Package == nil, !update.IsReturn():
		return false
	case was.AboutToReturn():
		return update.Revision > was.Revision && d.Generation <= was.Generation+1 // the leader's own write makes one generation
	}
	return d.Generation == was.Generation && update.PackageResourceVersion == s.Package.ResourceVersion && update.Revision == was.Revision
}
