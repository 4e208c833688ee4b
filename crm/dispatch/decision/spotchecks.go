package decision

import (
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// A spot check calls the rollout check (a method of the class) of the running revision between releases. A failure is
// recorded in the unit's CheckFailure only to inform users: no rollout reads that field.

// markSpotChecks updates CheckFailure in the sorted unit records, and returns the spot checks that may be called.
func (in *Input) markSpotChecks(roll rolloutResult, units []model.UnitStatus) (calls []CheckCall) {
	for i := range roll.Clusters {
		c := &roll.Clusters[i]
		there := plan.UnitsIn(units, c.Name)
		for j := range there {
			u := &there[j]
			serves := c.ServingUnit != nil && u.ID == c.ServingUnit.ID && u.Phase == model.UnitRunning
			isToldOtherwise := u.FailsCheck || u.Trouble != ""
			switch result := in.LeaderState.SpotChecks[storage.RefOf(*u)]; {
			case isToldOtherwise, serves && c.ServingCheck == nil:
				u.CheckFailure = model.CheckFailure{}
				continue
			case in.LeaderState.Checks[storage.RefOf(*u)].Okay && u.CheckFailure != model.CheckFailure{}:
				u.CheckFailure = model.CheckFailure{}
			case !serves, u.InWave, u.Unchecked:
				continue
			case result.Okay:
				u.CheckFailure = model.CheckFailure{}
			case result.Failures >= model.CheckFailures:
				again := time.Unix(result.NextCallAt, 0).UTC().Format(time.RFC3339)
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
