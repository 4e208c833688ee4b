package status

import (
	"maps"
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// When a deployment begins or ceases to have a problem at a site, an event names that site. These events are computed
// from the same fields of the unit records as the site's state is (see model.WorstTrouble).

// troubleEvents returns events for changes of the unit records' fields Trouble (the deployment does not work at the
// site) and WentBack (the site came back with an older unit). told are the events so far; a new problem that one of
// them already explains gets no second event.
func (in Input) troubleEvents(told []model.Event) (events []model.Event) {
	for i := range in.Records {
		u := &in.Records[i]
		if plan.NewestWanted(plan.UnitsIn(in.Records, u.Cluster)) != u {
			continue
		}
		before := plan.UnitsIn(in.Stored, u.Cluster)
		if u.WentBack != 0 && !slices.ContainsFunc(before, func(old model.UnitStatus) bool { return old.WentBack == u.WentBack }) {
			events = append(events, in.unitEvent(*u, model.ReasonSiteWentBack,
				"the site has returned with an older unit, as from an old disk; if objects are missing, restore a backup from before now: oprc-pm objects backups %s --cluster %s",
				u.DeploymentKey, u.Cluster))
		}
		isTold := func(e model.Event) bool {
			return e.Cluster == u.Cluster && slices.Contains(model.UnitTroubles(), e.Reason)
		}
		switch was := plan.TroubleOf(before); {
		case was == "" && u.Trouble != "" && !slices.ContainsFunc(told, isTold):
			events = append(events, in.unitEvent(*u, model.ReasonUnitFailing, "%s", u.Trouble))
		case was != "" && u.Trouble == "":
			events = append(events, in.recovery(u, model.ReasonUnitRecovered, "it works again", func(u *model.UnitStatus) string { return u.Trouble }))
		}
	}
	return events
}

// recovery returns the event for a problem that has ended at one site. The event names the sites that still have that
// problem.
func (in Input) recovery(u *model.UnitStatus, reason, text string, trouble func(*model.UnitStatus) string) model.Event {
	var others []string
	for i := range in.Records {
		if trouble(&in.Records[i]) != "" {
			others = append(others, in.Records[i].Cluster)
		}
	}
	if len(others) > 0 {
		text += "; still failing in " + model.NameList(slices.Compact(others))
	}
	e := in.unitEvent(*u, reason, "%s", text)
	e.Type = model.EventNormal
	return e
}

// backupEvents returns events when backups begin to fail, become overdue, or work again. If there are events about
// single clusters, the matching event about the whole deployment is left out.
func (in Input) backupEvents() (events []model.Event) {
	fails := func(u model.UnitStatus) bool { return u.BackupFailure != "" }
	for i := range in.Records {
		u := &in.Records[i]
		switch was := slices.ContainsFunc(plan.UnitsIn(in.Stored, u.Cluster), fails); {
		case was == fails(*u), in.Deployment.EffectiveBackup() == nil, plan.NewestWanted(plan.UnitsIn(in.Records, u.Cluster)) != u:
		case was:
			events = append(events, in.recovery(u, model.ReasonObjectBackupRecovered, "backups are on time again", func(u *model.UnitStatus) string { return u.BackupFailure }))
		default:
			events = append(events, in.unitEvent(*u, model.ReasonObjectBackupFailed, "the backup of cluster %s failed, and will be retried: %s", u.Cluster, u.BackupFailure))
		}
	}
	switch before := in.Deployment.BackedUp(); {
	case len(in.BackedUp) == 0 || in.BackedUp[0].Reason == before.Reason:
	case in.BackedUp[0].Reason == model.ReasonObjectBackupFailed && slices.ContainsFunc(in.Records, fails):
	case in.BackedUp[0].Status == model.ConditionFalse:
		return append(events, in.event(model.EventWarning, in.BackedUp[0].Reason, "%s", in.BackedUp[0].Message))
	case in.BackedUp[0].Status == model.ConditionTrue && before.Status == model.ConditionFalse && len(events) == 0:
		return append(events, in.event(model.EventNormal, model.ReasonObjectBackupRecovered, "backups are on time again"))
	}
	return events
}

// waveEvents returns the events about the sites that begin to get a revision, and about the clusters that were not
// prepared in time.
func (in Input) waveEvents(now *model.RolloutStatus) (events []model.Event) {
	add := func(e model.Event, clusters []string) {
		e.Group = now.Group
		events = append(events, e.In(clusters))
	}
	for _, number := range slices.Sorted(maps.Keys(in.Begins)) {
		if sites := in.Begins[number]; in.Deployment.Everywhere() && number > 1 {
			add(in.event(model.EventNormal, "RevisionSent", "%s goes to %s", in.Deployment.RevisionText(number), model.NameList(sites)), sites)
		}
	}
	isTold := func(name string) bool { return slices.Contains(in.Deployment.RolloutStatus.UnpreparedClusters(), name) }
	if late := slices.DeleteFunc(slices.Clone(now.UnpreparedClusters()), isTold); len(late) > 0 {
		why := "the modules or the backups there take longer than progress_deadline"
		if there := plan.UnitsIn(in.Records, late[0]); len(there) > 0 && there[0].Setback.Revision == now.Revision {
			why = "its pods did not start in " + late[0] + ": " + there[0].Setback.Why
		}
		add(in.event(model.EventWarning, "ClusterUnprepared", "%s reaches %s later, because %s", in.Deployment.RevisionText(now.Revision), model.NameList(late), why), late)
	}
	return events
}
