package status

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// ExpectsCopies reports whether the data grids of a deployment should have each other's objects.
func (desired Desired) ExpectsCopies() bool {
	p := &desired.Plan
	return len(p.AwaitingHandover) > 0 || len(p.Units) > 1 && p.MinObjectCopies(func(string) bool { return true }) > 1
}

// InMemory reports whether a unit is on the real platform, not a simulated one, and holds objects only in its data
// grid's memory. That is true only for units that have run, whether or not they are still wanted.
func (desired *Desired) InMemory(unit model.UnitStatus, of plan.Capabilities) bool {
	hasRun := unit.Phase == model.UnitRunning || unit.Served
	return of.Platform && unit.Volume == nil && hasRun && plan.HoldsObjects(desired.Plan, unit, of)
}

func (o observer) inMemory(unit model.UnitStatus) bool {
	return o.Desired.InMemory(unit, o.Capabilities(unit.Cluster))
}

// replicated returns the condition Replicated, if the deployment has one.
func (o observer) replicated() []model.Condition {
	const kind = model.ConditionReplicated
	before := o.Deployment.Replicated()
	switch {
	case o.Desired.Unplanned && before.Type != "":
		return []model.Condition{before}
	case o.Capabilities == nil || !o.Desired.ExpectsCopies() || !slices.ContainsFunc(o.Records, o.inMemory):
		return nil
	}
	status := before.Status
	status = cmp.Or(o.Replicated, status)
	c := verdict(kind, model.ConditionUnknown, "NotVerified", "no data grid has been seen to receive an object from another one yet")
	blind := slices.IndexFunc(o.Records, func(u model.UnitStatus) bool {
		return o.inMemory(u) && !o.Capabilities(u.Cluster).HasKubernetesAccess()
	})
	switch {
	case status == model.ConditionFalse:
		c = verdict(kind, status, model.ReasonObjectsNotCopied, "objects are in one place only, because the data grids do not copy them; "+
			"link the clusters' routers with the platform's setting router.zenoh.peers")
	case blind >= 0:
		c.Message = fmt.Sprintf("the data grid in %s can't be compared: %s", o.Records[blind].Cluster, model.NoAccessText)
	case status == model.ConditionTrue:
		c = verdict(kind, status, "ObjectsCopied", "the data grids were seen to copy objects to each other")
	}
	if leaving := o.Desired.Plan.AwaitingHandover; len(leaving) > 0 {
		waits := fmt.Sprintf("unit %s stays in %s until the data grids in %s have its objects", leaving[0].Unit, leaving[0].Cluster, model.NameList(o.Desired.Selected()))
		if c.Status == model.ConditionFalse {
			c.Message = waits + ", but " + c.Message
		} else {
			c.Reason, c.Message = model.ReasonAwaitingCopies, waits
		}
	}
	return []model.Condition{c}
}

// replicationEvents returns an event when the data grids are found not to copy objects to each other, and when they
// copy again.
func (in Input) replicationEvents(observed model.DeploymentObserved) []model.Event {
	next := model.Deployment{DeploymentObserved: observed}
	switch before, now := in.Deployment.Replicated(), next.Replicated(); {
	case now.Status == before.Status:
	case now.Status == model.ConditionFalse:
		return []model.Event{in.event(model.EventWarning, model.ReasonObjectsNotCopied, "%s: %s", in.Missing, now.Message)}
	case now.Status == model.ConditionTrue && before.Status == model.ConditionFalse:
		return []model.Event{in.event(model.EventNormal, "ObjectsCopied", "the data grids copy objects to each other now")}
	}
	return nil
}
