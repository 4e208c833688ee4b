package dispatch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/crm/unitphase"
	"github.com/oprc/oprc-pm/model"
)

// caller makes the calls for units. It has no state, so it holds no lock while a cluster answers.
type caller struct{ *scope }

// origin describes on whose behalf a call is made.
//
// The idempotency key includes the record's transition time, because each new intent starts with a phase transition.
// With only the unit's id as the key, a CRM that remembers keys would not redeploy a unit that it lost. For a delete
// call, the key also includes confirmed, the number of times that the CRM has already confirmed the deletion. Otherwise
// the CRM would not delete a unit that a late deploy call has recreated.
func (x caller) origin(d model.Deployment, call string, record model.UnitStatus, confirmed int) crm.Origin {
	fence := x.deps.Fence(record.Cluster, x.term)
	from := crm.Origin{
		Term: fence, Generation: d.Generation, Deployment: d.Key, Owner: kube.OwnerOf(&d),
		CorrelationID: fmt.Sprintf("%s/%d/%d", d.Key, d.Generation, fence),
	}
	if by := d.MadeBy(); by.ID != "" {
		from.CorrelationID, from.TraceParent = by.ID, by.TraceParent
	}
	if !decision.OnlyReads(call) {
		from.IdempotencyKey = fmt.Sprintf("%s-%s-%x", record.ID, call, record.LastTransitionTime.UnixNano())
	}
	if call == decision.CallDelete && confirmed > 0 {
		from.IdempotencyKey += fmt.Sprintf("-%d-%d", x.term, confirmed)
	}
	return from
}

// applySiteReplacement allows a call to recreate a PersistentVolumeClaim that already held objects, if the site has
// since been joined again with --replace. With that flag, the user confirms that the old claim is gone.
func (x caller) applySiteReplacement(ctx context.Context, c *unitCall) {
	if c.record.Volume == nil {
		return
	}
	if site, err := x.readSite(ctx, c.record.Cluster); err == nil && site.Replaced > c.siteReplaced {
		c.claimUsed, c.siteReplaced = false, site.Replaced
	}
}

// revokeIfLate revokes a change instead of making its call, if the cluster's maintenance window has closed and the
// change has not begun in the cluster. If the result has neither Revoked nor Err set, the call must be made.
func (x caller) revokeIfLate(ctx context.Context, cluster crm.ClusterAccess, c unitCall) decision.Result {
	if c.serving == "" || x.windowOf(c.record.Cluster).IsOpen(x.now()) {
		return decision.Result{}
	}
	o := decision.Result{Call: c.call, Content: c.record.Content(), Revoked: true}
	switch k := cluster.Kubernetes; {
	case k == nil:
		o.MayHaveArrived = true
	case c.call == decision.CallChange:
		var running string
		running, o.Err = k.RunningFunctions(ctx, c.from, c.serving)
		o.Revoked = running != k.DigestFunctions(c.unit.Functions)
	default:
		o.Revoked, o.Err = k.IsUntouched(ctx, c.from, c.serving)
	}
	if o.Err != nil {
		o.Revoked = false
	}
	return o
}

// makeCall makes one call for a unit.
func makeCall(ctx context.Context, cluster crm.ClusterAccess, c unitCall) decision.Result {
	o := decision.Result{Call: c.call, Content: c.record.Content()}
	id := cmp.Or(c.record.CRMID, c.record.ID) // the unit was never accepted, or the response was lost
	switch sends := c.call == decision.CallDeploy || c.call == decision.CallChange; {
	case sends && cluster.Kubernetes == nil && (c.unit.HasSecrets() || c.unit.Volume != nil):
		o.Err = crm.NoAccessError(c.record.Cluster, c.call) // the CRM would run the unit without them
	case sends && cluster.Kubernetes != nil && c.claimUsed:
		o.Err = cluster.Kubernetes.RequireClaim(ctx, c.from, c.record.Volume.Claim)
	case c.call == decision.CallDeploy && c.record.Untried && c.unit.Volume != nil:
		c.from.CheckClaimLayout = true // Deploy checks the layout of the claim, which it reads anyway
	case cluster.Kubernetes != nil && c.leavesClaim:
		o.Err = cluster.Kubernetes.MarkClaim(ctx, c.from, *c.record.Volume)
	case cluster.Kubernetes != nil && c.replacement != nil && c.replacement.HasModules():
		_, o.Err = cluster.Kubernetes.CacheModules(ctx, c.from, *c.replacement) // the old data grid serves during the download
	}
	if o.Err != nil {
		return o
	}
	switch c.call {
	case decision.CallDeploy:
		var response model.CRMResponse
		response, o.Err = cluster.CRM.Deploy(ctx, c.from, c.unit)
		o.CRMID, o.NoVolume = cmp.Or(response.ID, c.unit.ID), crm.NoVolumeReason(o.Err)
	case decision.CallChange:
		unit := c.unit
		unit.ID = id
		if o.Err = cluster.CRM.Change(ctx, c.from, unit); crm.IsRejection(o.Err) {
			// The unit gets no status calls while a change is pending, so check here whether it is down.
			c.note = crm.Note{} // it describes the refused content
			o.Phase = askPhase(ctx, cluster, c, id).Phase
		}
	case decision.CallStatus:
		return askPhase(ctx, cluster, c, id)
	case decision.CallVerify:
		return makeVerifyCall(ctx, cluster, c)
	case decision.CallDelete:
		o.Err = cluster.CRM.Delete(ctx, c.from, id)
	}
	return o
}

// askPhase finds out the phase of a unit: from its pods if possible, and otherwise from the CRM.
func askPhase(ctx context.Context, cluster crm.ClusterAccess, c unitCall, id string) decision.Result {
	q := unitphase.Question{
		ID: id, Record: c.record, Wanted: c.unit, Note: c.note,
		ExpectsModules: c.modules, ReplaceGrid: c.replaceGrid, VerdictIsOld: c.verdictIsOld,
	}
	if cluster.Kubernetes != nil && q.NeedsPods() {
		v, err := cluster.Kubernetes.SyncUnit(ctx, c.from, q)
		if c.record.GridPod != "" {
			v.ShardType = "" // it counts only when the unit is first seen
		}
		return decision.StatusResult(v, err)
	}
	status, err := cluster.CRM.Status(ctx, c.from, id)
	if err != nil {
		return decision.StatusResult(unitphase.Verdict{}, err)
	}
	report := unitphase.Report{Condition: status.Status, Message: crm.Printable(*cmp.Or(status.Message, new("")))}
	return decision.ReportedResult(c.record.Cluster, unitphase.Facts{Question: q, Report: &report, NoAccess: cluster.Kubernetes == nil})
}

// report passes the result of a call to the circuit breaker.
func (x caller) report(c unitCall, o decision.Result) {
	if says, err := aboutCluster(o.Err); says {
		x.deps.Gate.Report(c.record.Cluster, err)
	}
}

// aboutCluster reports whether the error of a call says anything about the health of the cluster. failure is nil if the
// cluster answered, even if it rejected the call.
func aboutCluster(err error) (says bool, failure error) {
	var call *crm.CallError
	if crm.ReasonOf(err) == crm.ReasonNoAccess {
		return false, nil
	}
	switch crm.ClassOf(err) {
	case crm.ClassCanceled:
		return false, nil
	case crm.ClassTerminal, crm.ClassNotSupported, crm.ClassFenced, crm.ClassNotFound, crm.ClassPending:
		// A call that this node could not send says nothing about the cluster.
		return !errors.As(err, &call) || !call.NotSent, nil
	}
	return true, err
}

// logFailure logs a failed call, at a higher level if an operator may have to act.
func (x caller) logFailure(ctx context.Context, c unitCall, o decision.Result) {
	level := slog.LevelDebug
	switch crm.ClassOf(o.Err) {
	case crm.ClassOK:
		return
	case crm.ClassTerminal, crm.ClassNotSupported, crm.ClassFenced:
		level = slog.LevelWarn
	}
	x.deps.Logger.Log(ctx, level, "call to crm failed", "deployment", c.key, "unit", c.record.ID, "correlation_id", c.from.CorrelationID, "err", o.Err)
}
