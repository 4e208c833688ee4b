package dispatch

import (
	"context"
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
// with their clusters (look.go), and a difference holds the deployment until a user decides.

// wasRestored reports whether a restore has replaced the deployment's records since they were last marked.
func (s storedState) wasRestored() bool { return s.restore != s.deployment.RestoreIndex }

// verifier holds the inputs of one step of the verification. Its methods are pure.
type verifier struct {
	*input
	// plans are those of the update and, after a restore, of the stored revisions.
	plans []plan.Plan
	// digest returns a digest of a unit's functions as they would be in a cluster, or "" if we can't look there.
	digest func(cluster string, unit *model.DeploymentUnit) string
}

// verify advances the verification of an input's records, and sets its doubts. It must precede plan.Keep, because
// it decides what the units are known to run.
func (r *run) verify(ctx context.Context, in *input) error {
	if !in.stored.wasRestored() && !slices.ContainsFunc(in.units, func(u model.UnitStatus) bool { return u.Verification.State != "" }) {
		return nil
	}
	var older []plan.Plan
	if in.stored.wasRestored() && in.isGuarded() {
		var err error
		if older, err = r.planRevisions(ctx, in); err != nil {
			return err
		}
	}
	in.verify(older, r.digestOf)
	return nil
}

// verify advances the verification of the records, and sets the doubts. older are the plans of the stored revisions,
// which only a restore needs.
func (in *input) verify(older []plan.Plan, digest func(cluster string, unit *model.DeploymentUnit) string) {
	in.units = verifier{input: in, plans: append([]plan.Plan{in.desired.Plan}, older...), digest: digest}.advance()
	in.doubts = doubtsOf(in)
}

// planRevisions returns the plans of those stored revisions that have one.
func (r *run) planRevisions(ctx context.Context, in *input) (plans []plan.Plan, err error) {
	var update *plan.Plan
	if !in.desired.Unplanned {
		update = &in.desired.Plan
	}
	history, err := r.loadRevisions(ctx, in.stored.deployment.Key)
	classes := plan.KnownClasses(history, in.stored.pkg)
	for _, revision := range history {
		if revision, known := plan.Complete(revision, in.stored.deployment.Project, classes...); known {
			if made, unfit := r.replanner(*in)(revision, update); unfit == nil {
				plans = append(plans, made)
			}
		}
	}
	return plans, err
}

// digestOf returns a digest of a unit's functions as they would be in a cluster, or "" if we can't look there.
func (r *run) digestOf(cluster string, unit *model.DeploymentUnit) string {
	if kubernetes := r.reach(cluster).Kubernetes; kubernetes != nil {
		return kubernetes.DigestFunctions(unit.Functions)
	}
	return ""
}

// advance returns the records with their next Verification.
func (v verifier) advance() []model.UnitStatus {
	units, guarded := slices.Clone(v.units), v.isGuarded()
	anyFound := slices.ContainsFunc(units, func(u model.UnitStatus) bool { return !v.isRecorded(u) })
	for i := range units {
		record := &units[i]
		state := record.Verification.State
		// Where one unit was found, a cluster that waits for its first deploy call may have one too.
		mayHideUnit := anyFound && record.CRMID == "" && state == ""
		switch {
		case record.Adoption != "":
		case v.stored.wasRestored(), mayHideUnit:
			record.Verification = model.Verification{State: model.Unverified, Functions: v.recordedFunctions(*record)}
			if guarded {
				record.LastError, record.NextRetryAt = "", nil // they are about another call than the look
			}
		case state == model.Unseen && v.capabilities(record.Cluster).Seen():
			record.Verification.State = model.Unverified
		case state == model.Differs && !v.desired.Unplanned:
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
	_, exists := storage.FindUnit(v.stored.units, storage.RefOf(record))
	return exists
}

// hasPassed reports whether the newest stored revision is good.
func (v verifier) hasPassed() bool {
	return v.stored.revision != nil && v.stored.revision.GoodSince != nil
}

// isGuarded reports whether the deployment has a policy or objects to protect. Without a plan, we can't tell.
func (in *input) isGuarded() bool {
	d := in.stored.deployment
	d.MarkReturn(0)
	d.ChangeRollout(func(r *model.Rollout) { r.LoseObjects, r.Approved = "", "" })
	hasObjects := in.desired.Plan.Stateful || slices.ContainsFunc(in.units, func(u model.UnitStatus) bool { return u.Stateful })
	return !in.desired.Deleting && (d.Rollout != nil || hasObjects || in.desired.Unplanned)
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
	p, seen := &v.desired.Plan, record.Verification.Functions
	runs := func(unit *model.DeploymentUnit) bool { return seen != "" && seen == v.digest(record.Cluster, unit) }
	takesObjects := func(unit model.DeploymentUnit) bool { return record.Copies && plan.Copies(&unit) && runs(&unit) }
	switch unit := p.UnitIn(record.Cluster); {
	case unit != nil && record.Grid == plan.GridOf(*unit) && runs(unit):
		*record = desiredStep{Desired: v.desired, capabilities: v.capabilities}.describe(*record, *unit)
		d, newest := &v.stored.deployment, v.stored.revision
		record.Generation, record.Revision, record.InWave = unit.Generation, d.Revision, !v.hasPassed() // no check has seen it
		if newest == nil || !newest.IsPlannedAs(p.Template, p.ClassSpec) {
			record.Revision, record.InWave = d.Revision+1, true
		}
	case unit == nil && slices.ContainsFunc(p.Units, takesObjects): // the same version moves, as after a failover
	case !v.stored.deployment.IsOverridden():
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
func doubtsOf(in *input) (d doubts) {
	for _, record := range in.units {
		switch record.Verification.State {
		case model.Unverified:
			d.unverified = append(d.unverified, record.Cluster)
			d.looking = d.looking || record.LastError == "" && in.site(record.Cluster).Link != rollout.Offline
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

// holds is holdsAll for one cluster.
func (d doubts) holds(cluster string) bool {
	_, unverified := slices.BinarySearch(d.unverified, cluster)
	return unverified || d.holdsAll()
}

// restrain tells the rollout of the deployment with a key what it must not do.
func (d doubts) restrain(s *rollout.Situation, key string) {
	for i := range s.Clusters {
		s.Clusters[i].Unverified = d.holds(s.Clusters[i].Name)
	}
	// After an override, the way back is no better if the found units have been replaced.
	s.Policy.RollsBack = s.Policy.RollsBack && !d.keepsFound && !s.Update.Overrides
	if len(d.differing) > 0 {
		s.Policy.Differs = fmt.Sprintf("the documents do not match what runs in %s, as after a restore or an import, so nothing is changed; "+
			"apply the files that match, or roll these documents out with oprc-pm rollout resume %s", model.NameList(d.differing), shell.Quote(key))
	}
}
