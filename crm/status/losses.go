package status

import (
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// objectsKept returns the condition ObjectsKept with the status False if a site has lost objects, or if a data grid has
// recently started empty. Otherwise the deployment does not have this condition.
func (o observer) objectsKept() []model.Condition {
	var lost, recovering, emptied []string
	for i := range o.Records {
		switch u := &o.Records[i]; {
		case u.Phase == model.UnitDeleting && u.Successor == "":
		case u.Losses > 0 && u.Recovering:
			recovering = append(recovering, u.Cluster)
		case u.Losses > 0:
			lost = append(lost, u.Cluster)
		case u.StartedEmpty:
			emptied = append(emptied, u.Cluster)
		}
	}
	lost, recovering, emptied = slices.Compact(lost), slices.Compact(recovering), slices.Compact(emptied)
	switch {
	case len(lost) > 0:
		return []model.Condition{verdict(model.ConditionObjectsKept, model.ConditionFalse, model.ReasonObjectsLost,
			"in %s, %s; run %s", model.NameList(lost), model.ObjectsLostText, model.MendCommand(o.Deployment.Key, lost...))}
	case len(recovering) > 0:
		return []model.Condition{verdict(model.ConditionObjectsKept, model.ConditionFalse, model.ReasonObjectsLost,
			"in %s, %s", model.NameList(recovering), model.ObjectsLostText+model.RecoveryRunsText)}
	case len(emptied) > 0:
		return []model.Condition{verdict(model.ConditionObjectsKept, model.ConditionFalse, model.ReasonStartedEmpty, "in %s, %s", model.NameList(emptied), model.StartedEmptyText)}
	}
	return nil
}
