package decision

import (
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// After a restore or an import, the clusters may run something newer than the documents. Converging would then
// change all of them at once, past any policy. So such records are not trusted until a look has compared them
// with their clusters (crm/dispatch/look.go), and a difference holds the deployment until a user decides.

// WasRestored reports whether a restore has replaced the deployment's records since they were last marked.
func (s Stored) WasRestored() bool { return s.Restore != s.Deployment.RestoreIndex }

// verifier holds the inputs of one step of the verification. Its methods are pure.
type verifier struct {
	*Input
	// plans are those of the update and, after a restore, of the stored revisions.
	plans []plan.Plan
	// digest returns a digest of a unit's functions as they would be in a cluster, or "" if we can't look there.
	digest func(cluster string, unit *model.DeploymentUnit) string
}

// Verify advances the verification of the records, and sets the doubts. older are the plans of the stored revisions,
// which only a restore needs.
func (in *Input) Verify(older []plan.Plan, digest func(cluster string, unit *model.DeploymentUnit) string) {
	in.Units = verifier{Input: in, plans: append([]plan.Plan{in.Desired.Plan}, older...), digest: digest}.advance()
	in.Doubts = doubtsOf(in)
}

// advance returns the records with their next Verification.
func (v verifier) advance() []model.UnitStatus {
	units, guarded := slices.Clone(v.Units), v.IsGuarded()
	anyFound := slices.ContainsFunc(units, func(u model.UnitStatus) bool { return !v.isRecorded(u) && u.WentBack == 0 })
	for i := range units {
		record := &units[i]
		state := record.Verification.State
		// Where one unit was found, a cluster that waits for its first deploy call may have one too.
		mayHideUnit := anyFound && record.CRMID == "" && state == ""
		switch {
		case record.Adoption != "":
		case v.Stored.WasRestored(), mayHideUnit:
			record.Verification = model.Verification{State: model.Unverified, Functions: v.recordedFunctions(*record)}
			if guarded {
				record.LastError, record.NextRetryAt = "", nil // they are about another call than the look
			}
		case state == model.Unseen && v.Capabilities(record.Cluster).Seen():
			record.Verification.State = model.Unverified
		case state == model.Differs && !v.Desired.Unplanned:
			v.adopt(record)
		case state == model.Found && v.hasPassed():
			record.Verification = model.Verification{}
		}
		if !guarded {
			record.Verification = model.Verification{}
		}
	}
	return units
}

func (v verifier) isRecorded(record model.UnitStatus) bool {
	_, exists := storage.FindUnit(v.Stored.Units, storage.RefOf(record))
	return exists
}

// hasPassed reports whether the newest stored revision is good.
func (v verifier) hasPassed() bool {
	return v.Stored.Revision != nil && v.Stored.Revision.GoodSince != nil
}

// IsGuarded reports whether the deployment has a policy or objects to protect. Without a plan, we can't tell.
func (in *Input) IsGuarded() bool {
	d := in.Stored.Deployment
	d.MarkReturn(0)
	d.ChangeRollout(func(r *model.Rollout) { r.LoseObjects, r.Approved = "", "" })
	hasObjects := in.Desired.Plan.Stateful || slices.ContainsFunc(in.Units, func(u model.UnitStatus) bool { return u.Stateful })
	return !in.Desired.Deleting && (d.Rollout != nil || hasObjects || in.Desired.Unplanned)
}

// recordedFunctions returns the digest of the functions that a record stands for, or "" if they are unknown. It is
// stored, because the cluster may stay offline until no revision has them any more.
func (v verifier) recordedFunctions(record model.UnitStatus) string {
	for i := range v.plans {
		if unit := v.plans[i].UnitIn(record.Cluster); unit != nil && unit.Content() == record.Content() && v.isRecorded(record) {
			return v.digest(record.Cluster, unit)
		}
	}
	return ""
}

// adopt ends the difference of a unit that runs what the update asks for, or that a user has given up.
func (v verifier) adopt(record *model.UnitStatus) {
	p, seen := &v.Desired.Plan, record.Verification.Functions
	runs := func(unit *model.DeploymentUnit) bool { return seen != "" && seen == v.digest(record.Cluster, unit) }
	takesObjects := func(unit model.DeploymentUnit) bool { return record.Copies && plan.Copies(&unit) && runs(&unit) }
	switch unit := p.UnitIn(record.Cluster); {
	case unit != nil && record.Grid == plan.GridOf(*unit) && runs(unit):
		*record = desiredStep{Desired: v.Desired, capabilities: v.Capabilities}.describe(*record, *unit)
		d, newest := &v.Stored.Deployment, v.Stored.Revision
		record.Generation, record.Revision, record.InWave = unit.Generation, d.Revision, !v.hasPassed() // no check has seen it
		if newest == nil || !newest.IsPlannedAs(p.Template, p.ClassSpec) {
			record.Revision, record.InWave = d.Revision+1, true
		}
	case unit == nil && slices.ContainsFunc(p.Units, takesObjects): // the same version moves, as after a failover
	case !v.Stored.Deployment.IsOverridden():
		return
	}
	record.Verification = model.Verification{State: model.Found}
}

// doubts is what the verification of its records forbids a deployment.
type doubts struct {
	// unverified and differing list clusters, in order.
	unverified, differing []string
	// looking means that a first look is under way. It may yet find a difference.
	looking bool
	// keepsFound means that a failure must not be rolled back. The way back would delete found units, or lead to a
	// revision that is older than they are.
	keepsFound bool
}

// doubtsOf sums up the verification of the records.
func doubtsOf(in *Input) (d doubts) {
	for _, record := range in.Units {
		switch record.Verification.State {
		case model.Unverified:
			d.unverified = append(d.unverified, record.Cluster)
			d.looking = d.looking || record.LastError == "" && in.Site(record.Cluster).Link != rollout.Offline
		case model.Differs:
			d.differing = append(d.differing, record.Cluster)
		case model.Found:
			d.keepsFound = true
		case model.Unseen:
		}
	}
	d.differing = slices.Compact(d.differing)
	return d
}

// holdsAll reports whether no unit may be created, changed or deleted in any cluster.
func (d doubts) holdsAll() bool { return d.looking || len(d.differing) > 0 }

// Holds is holdsAll for one cluster.
func (d doubts) Holds(cluster string) bool {
	_, unverified := slices.BinarySearch(d.unverified, cluster)
	return unverified || d.holdsAll()
}

// restrain tells the rollout of the deployment with a key what it must not do.
func (d doubts) restrain(s *rollout.Situation, key string) {
	for i := range s.Clusters {
		s.Clusters[i].Unverified = d.Holds(s.Clusters[i].Name)
	}
	// After an override, the way back is no better if the found units have been replaced.
	s.Policy.RollsBack = s.Policy.RollsBack && !d.keepsFound && !s.Update.Overrides
	if len(d.differing) > 0 {
		s.Policy.Differs = fmt.Sprintf("the documents do not match what runs in %s, as after a restore or an import, so nothing is changed; "+
			"apply the files that match, or roll these documents out, without an automatic rollback, with oprc-pm rollout resume %s", model.NameList(d.differing), shell.Quote(key))
	}
}
