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

// After the control plane's state was restored from a backup or imported, the clusters may run something newer than the
// deployment documents describe. Reconciling would then change all clusters at once, and bypass any rollout policy. So
// the unit records are not trusted until a CallVerify has compared them with their clusters
// (crm/dispatch/verifycall.go). A difference blocks all changes of the deployment until a user decides.

// WasRestored reports whether a restore has replaced the deployment's records, and they have not been marked for
// verification yet.
func (s Stored) WasRestored() bool { return s.LastRestoreIndex != s.Deployment.RestoreIndex }

// verifier holds the inputs of one step of the verification. Its methods are pure.
type verifier struct {
	*Input
	// plans holds the plan of the newest revision and, after a restore, the plans of the stored revisions.
	plans []plan.Plan
	// digest returns the digest that a unit's functions would have in a cluster, or "" if we have no access to the
	// cluster's Kubernetes.
	digest func(cluster string, unit *model.DeploymentUnit) string
}

// Verify advances the verification of restored or discovered unit records, and sets in.VerificationLimits. older holds
// the plans of the stored revisions, which are needed only after a restore.
func (in *Input) Verify(older []plan.Plan, digest func(cluster string, unit *model.DeploymentUnit) string) {
	in.Units = verifier{Input: in, plans: append([]plan.Plan{in.Desired.Plan}, older...), digest: digest}.advance()
	in.VerificationLimits = verificationLimitsOf(in)
}

// advance returns the records with their next Verification.
func (v verifier) advance() []model.UnitStatus {
	units, guarded := slices.Clone(v.Units), v.NeedsVerification()
	anyFound := slices.ContainsFunc(units, func(u model.UnitStatus) bool { return !v.isRecorded(u) && u.WentBack == 0 })
	for i := range units {
		record := &units[i]
		state := record.Verification.State
		// If an unrecorded unit was found in one cluster, a cluster that has not accepted a deploy call yet may have
		// one too.
		mayHideUnit := anyFound && record.CRMID == "" && state == ""
		switch {
		case record.Adoption != "":
		case v.Stored.WasRestored(), mayHideUnit:
			record.Verification = model.Verification{State: model.Unverified, Functions: v.recordedFunctions(*record)}
			if guarded {
				record.LastError, record.NextRetryAt = "", nil // they are about another call than the look
			}
		case state == model.Unseen && v.Capabilities(record.Cluster).HasKubernetesAccess():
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

// hasPassed reports whether the newest stored revision has passed its rollout.
func (v verifier) hasPassed() bool {
	return v.Stored.Revision != nil && v.Stored.Revision.GoodSince != nil
}

// NeedsVerification reports whether the deployment has a rollout policy or objects to protect, so that its restored or
// discovered records must be verified. A deployment without a plan is assumed to need verification, unless it is being
// deleted.
func (in *Input) NeedsVerification() bool {
	d := in.Stored.Deployment
	d.MarkReturn(0)
	d.ChangeRollout(func(r *model.Rollout) { r.LoseObjects, r.Approved = "", "" })
	hasObjects := in.Desired.Plan.Stateful || slices.ContainsFunc(in.Units, func(u model.UnitStatus) bool { return u.Stateful })
	return !in.Desired.Deleting && (d.Rollout != nil || hasObjects || in.Desired.Unplanned)
}

// recordedFunctions returns the digest of the functions that a record says its unit runs, or "" if they are unknown.
// The digest is stored in the record, because the cluster may stay offline until all revisions with those functions
// have been deleted.
func (v verifier) recordedFunctions(record model.UnitStatus) string {
	for i := range v.plans {
		if unit := v.plans[i].UnitIn(record.Cluster); unit != nil && unit.Content() == record.Content() && v.isRecorded(record) {
			return v.digest(record.Cluster, unit)
		}
	}
	return ""
}

// adopt changes a record's verification state from Differs to Found, so that the record no longer blocks changes. It
// does so if the unit runs what the newest revision asks for, or if a user has overridden the difference by resuming
// the rollout.
func (v verifier) adopt(record *model.UnitStatus) {
	p, seen := &v.Desired.Plan, record.Verification.Functions
	runs := func(unit *model.DeploymentUnit) bool { return seen != "" && seen == v.digest(record.Cluster, unit) }
	takesObjects := func(unit model.DeploymentUnit) bool {
		return record.Copies && plan.ReplicatesObjects(&unit) && runs(&unit)
	}
	switch unit := p.UnitIn(record.Cluster); {
	case unit != nil && record.Grid == plan.GridDigestOf(*unit) && runs(unit):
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

// verificationLimits says what must not be done to a deployment because its unit records are unverified, or differ from
// their clusters.
type verificationLimits struct {
	// unverified lists the clusters with unverified records, and differing lists the clusters that run something else
	// than their records say. Both are sorted.
	unverified, differing []string
	// isVerifying means that the first CallVerify for some record is still under way. It may yet find a difference.
	isVerifying bool
	// keepsFound means that a failed rollout must not be rolled back. A rollback would delete units that were found
	// running, or take them to an older revision than they run.
	keepsFound bool
}

// verificationLimitsOf sums up the verification of the records.
func verificationLimitsOf(in *Input) (d verificationLimits) {
	for _, record := range in.Units {
		switch record.Verification.State {
		case model.Unverified:
			d.unverified = append(d.unverified, record.Cluster)
			d.isVerifying = d.isVerifying || record.LastError == "" && in.Site(record.Cluster).Link != rollout.Offline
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

// blocksAll reports whether no unit may be created, changed or deleted in any cluster.
func (d verificationLimits) blocksAll() bool { return d.isVerifying || len(d.differing) > 0 }

// BlocksChangesIn reports whether no unit may be created, changed or deleted in a cluster.
func (d verificationLimits) BlocksChangesIn(cluster string) bool {
	_, unverified := slices.BinarySearch(d.unverified, cluster)
	return unverified || d.blocksAll()
}

// restrain applies the limits to the rollout's input s. key is the deployment's key, which the message for users names.
func (d verificationLimits) restrain(s *rollout.Situation, key string) {
	for i := range s.Clusters {
		s.Clusters[i].Unverified = d.BlocksChangesIn(s.Clusters[i].Name)
	}
	// If a user has overridden a difference by resuming the rollout, a rollback stays forbidden even after the units
	// that were found running have been replaced.
	s.Policy.RollsBack = s.Policy.RollsBack && !d.keepsFound && !s.Update.Overrides
	if len(d.differing) > 0 {
		s.Policy.MismatchMessage = fmt.Sprintf("the documents do not match what runs in %s, as after a restore or an import, so nothing is changed; "+
			"apply the files that match, or roll these documents out, without an automatic rollback, with oprc-pm rollout resume %s", model.NameList(d.differing), shell.Quote(key))
	}
}
