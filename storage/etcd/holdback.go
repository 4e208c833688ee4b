package etcd

import (
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// holdBack answers, without committing them, the control plane's own writes about deployments whose
// removal is still undecided, because they would recreate the deployments. It reports whether there
// were any. A user's write goes through: that user wants the deployment. The caller holds mu.
func (s *Store) holdBack(ops []*op) (found bool) {
	for _, o := range ops {
		key := reportedOn(o.proposal)
		if key == "" || s.removals[key].revision == 0 {
			continue
		}
		found = true
		if o.sent || o.tried {
			o.finish(storage.Result{}, unknownOutcome(errRemovedJustNow))
			continue
		}
		o.finish(storage.Result{}, model.Errorf(model.CodeConflict, "%q: %v", key, errRemovedJustNow))
	}
	return found
}

// reportedOn returns the key of the deployment that a proposal from the leader's dispatcher is
// about.
func reportedOn(p storage.Proposal) string {
	switch c := p.Command.(type) {
	case storage.RecordUnitStatus:
		return storage.DeploymentPrefix + c.Deployment
	case storage.PutDeployment:
		if p.LeaderTerm != 0 {
			return storage.DeploymentPrefix + c.Key
		}
	}
	return ""
}
