package decision

import (
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// A spot check calls the check of the running revision between releases. Its mark is only for people: no rollout reads it.

// markSpotChecks sets CheckFailure in sorted records, and returns the units that may be called.
func (in *Input) markSpotChecks(roll rolled, units []model.UnitStatus) (calls []CheckCall) {
	for i := range roll.Clusters {
		c := &roll.Clusters[i]
		there := plan.UnitsIn(units, c.Name)
		for j := range there {
			u := &there[j]
			serves := c.Serving != nil && u.ID == c.Serving.ID && u.Phase == model.UnitRunning
			isToldOtherwise := u.FailsCheck || u.Trouble != ""
			switch result := in.Insight.SpotChecks[storage.RefOf(*u)]; {
			case isToldOtherwise, serves && c.ServingCheck == nil:
				u.CheckFailure = model.CheckFailure{}
				continue
			case in.Insight.Checks[storage.RefOf(*u)].Okay && u.CheckFailure != model.CheckFailure{}:
				u.CheckFailure = model.CheckFailure{}
			case !serves, u.InWave, u.Unchecked:
				continue
			case result.Okay:
				u.CheckFailure = model.CheckFailure{}
			case result.Failures >= model.CheckFailures:
				again := time.Unix(result.Again, 0).UTC().Format(time.RFC3339)
				message := fmt.Sprintf("its check fails: method %s %s, and is called again at %s", c.ServingCheck.Method, result.Outcome, again)
				u.CheckFailure = model.CheckFailure{Message: message, Command: result.Command}
			}
			if c.Link == rollout.Online {
				calls = append(calls, CheckCall{*u, *c.ServingCheck})
			}
		}
	}
	return calls
}
