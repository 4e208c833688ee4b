package status

import (
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

func lacksDelivery(u model.UnitStatus) bool { return u.Delivery.Stuck }

// delivered returns the condition Delivered with the status False if a publication (a file of objects that each site
// shall have) does not reach some site. Otherwise the deployment does not have this condition.
func (o observer) delivered() []model.Condition {
	var stuck []model.UnitStatus
	for i := range o.Records {
		if o.Records[i].Delivery.Stuck {
			stuck = append(stuck, o.Records[i])
		}
	}
	if len(stuck) == 0 {
		return nil
	}
	others := ""
	if clusters := plan.ClustersOf(stuck); len(clusters) > 1 {
		others = "deliveries are stuck in " + model.NameList(clusters) + "; "
	}
	return []model.Condition{verdict(model.ConditionDelivered, model.ConditionFalse, model.ReasonDeliveryStuck, "%s%s", others, lackText(&stuck[0]))}
}

func lackText(u *model.UnitStatus) string {
	return u.Cluster + " lacks publication " + u.Delivery.Publication + ": " + u.Delivery.Message
}

// deliveryEvents returns an event when the delivery of a publication to a site gets stuck, and when it recovers.
func (in Input) deliveryEvents() (events []model.Event) {
	for i := range in.Records {
		u := &in.Records[i]
		switch was := slices.ContainsFunc(plan.UnitsIn(in.Stored, u.Cluster), lacksDelivery); {
		case was == u.Delivery.Stuck, plan.NewestWanted(plan.UnitsIn(in.Records, u.Cluster)) != u:
		case was:
			events = append(events, in.recovery(u, model.ReasonDeliveryRecovered, "no delivery is stuck any more", func(u *model.UnitStatus) string {
				if u.Delivery.Stuck {
					return u.Delivery.Message
				}
				return ""
			}))
		default:
			events = append(events, in.unitEvent(*u, model.ReasonDeliveryStuck, "%s", lackText(u)))
		}
	}
	return events
}
