package httpapi

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

const (
	// volumeChecks is how long one request asks clusters for volumes, over all its deployments.
	volumeChecks = 3 * time.Second
	// clockSlack is how far the clock of a Kubernetes may be behind ours.
	clockSlack = 3 * time.Second
)

// planWithVolume is plan.Make with what the cluster says about a volume that is not in use yet.
// warning tells a user that a persistent class gets no volume, or one with objects.
func (rq request) planWithVolume(in plan.Input, have []model.UnitStatus) (made plan.Plan, warning string, err error) {
	made, err = plan.Make(in)
	d, served := &in.Deployment, slices.ContainsFunc(have, func(u model.UnitStatus) bool { return u.Served })
	if v := made.Volume(); v != nil && !served && rq.s.deps.Kubernetes != nil {
		ctx := rq.deadline(volumeChecks - time.Since(rq.ctx.Time()))
		defer ctx.release()
		obstacle, since := rq.s.deps.Kubernetes.CheckVolume(ctx, made.Units[0])
		why := "cluster " + made.Units[0].TargetCluster + ": " + obstacle
		switch {
		case obstacle != "" && v.Request != nil:
			warning = "it waits for the volume that odgm.volume asks for: " + why
		case obstacle != "":
			in.NoVolume = why
			made, err = plan.Make(in)
		case !since.IsZero() && d.CreatedAt != nil && d.CreatedAt.Sub(since) > clockSlack:
			warning = fmt.Sprintf("it goes on with the objects that an earlier deployment %s of %s left on claim %s, made %s",
				d.Key, made.Class, v.Claim, since.UTC().Format(time.RFC3339))
		}
	}
	switch c := d.Persistent(); {
	case made.NoVolume == "", c.Status == model.ConditionTrue: // a change that leaves a volume waits, and says so
	case made.NoVolume == plan.StartedInMemory && c.Reason == model.ReasonNoVolume:
		warning = c.Message // it has the first cause
	default:
		warning = "objects are in memory: " + made.NoVolume
	}
	return made, warning, err
}

var persistentMark, volumeMark = []byte(`persistent":true`), []byte(`"volume":{`)

// warnVolumes adds the warnings of planWithVolume for deployments that were stored up to a log
// index. An error costs only the warning.
func (rq request) warnVolumes(index uint64, stored ...storage.PutDeployment) {
	if rq.s.deps.PlanInput == nil {
		return
	}
	for _, d := range stored {
		var subject planSubject
		_, err := rq.look(storage.ReadOptions{Consistency: storage.Stale, MinIndex: index}, func(r storage.Reader) error {
			pkg, err := r.Get(storage.PackageKey(d.Package))
			if bytes.Contains(pkg, persistentMark) || bytes.Contains(d.Document, volumeMark) {
				subject, err = readSubject(r, d.Key)
			}
			return err
		})
		if err != nil || subject.deployment.Key == "" || rq.awaitInventory(index) != nil {
			continue
		}
		_, warning, _ := rq.planWithVolume(rq.s.planInput(subject), subject.have)
		if warning != "" && len(stored) > 1 {
			warning = "deployment " + d.Key + ": " + warning
		}
		if warning != "" {
			rq.warn(warning)
		}
	}
}
