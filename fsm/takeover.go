package fsm

import "github.com/oprc/oprc-pm/storage"

func appendTakeOver(b []byte, c storage.EncodedTakeOver) []byte {
	b = appendDeployment(b, c.Deployment)
	b = appendRecord(b, c.Units)
	return appendEvents(b, c.Units.Events)
}

func (d *decoder) takeOver(key string) storage.EncodedTakeOver {
	c := storage.EncodedTakeOver{Deployment: d.deployment(key), Units: d.record(key)}
	c.Units.Events = d.events()
	return c
}

func (a *applier) takeOver(p storage.Proposal, c storage.EncodedTakeOver) (storage.Result, error) {
	observed := c.Units.Observed
	if observed == nil {
		observed = pendingObserved
	}
	result, err := a.storeTakenOver(p, c.Deployment, observed)
	if err != nil || result.Code != "" {
		return result, err
	}
	changed, err := a.writeUnits(c.Units)
	if err != nil {
		return storage.Result{}, err
	}
	if changed && result.Outcome == storage.Unchanged {
		result.Outcome = storage.Updated
	}
	return result, a.keepEvents(c.Units.Events)
}

// storeTakenOver stores the deployment of a TakeOver. If only more units were found, a deployment
// that is being deleted stays marked as deleted.
func (a *applier) storeTakenOver(p storage.Proposal, c storage.PutDeployment, observedOfNew []byte) (storage.Result, error) {
	old, err := a.load(storage.DeploymentKey(c.Key))
	if err != nil {
		return storage.Result{}, err
	}
	if _, deleting := cutDeletionMark(old.observed); !deleting || c.Mode != storage.Update {
		return a.storeDeployment(p, c, observedOfNew)
	}
	if rejected := a.checkMatch(old, c.IfMatch, subject{"deployment", c.Key}); rejected != nil {
		return *rejected, nil
	}
	return a.unchanged(old), nil
}
