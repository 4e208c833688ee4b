package httpapi

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

const (
	// volumeChecks is the total time that one request spends checking volumes in clusters, for all
	// its deployments.
	volumeChecks = 3 * time.Second
	// clockSlack is how far a Kubernetes cluster's clock may lag behind ours.
	clockSlack = 3 * time.Second
)

// planWithVolume is like plan.Make, but asks the cluster about a volume that is not in use yet.
// warning tells the user that a persistent class gets no volume, or a volume that already holds
// objects, that a cluster can't reach a module, that a class pauses to compile one, and that a check or
// a canary can't work.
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
			warning = fmt.Sprintf("it continues with the objects that an earlier deployment %s of %s left on claim %s, created %s",
				d.Key, made.Class, v.Claim, since.UTC().Format(time.RFC3339))
		}
	}
	switch c := d.Persistent(); {
	case made.NoVolume == "", c.Status == model.ConditionTrue: // a change that gives up a volume waits, with its own message
	case made.NoVolume == plan.StartedInMemory && c.Reason == model.ReasonNoVolume:
		warning = c.Message // the condition has the original cause
	default:
		warning = "objects are in memory: " + made.NoVolume
	}
	for _, more := range []string{rq.s.loopbackModule(made.Units), compilePause(made, have), rolloutWarning(in, made)} {
		if more != "" {
			warning = strings.TrimPrefix(warning+"; "+more, "; ")
		}
	}
	return made, warning, err
}

// warningMarks are in the documents of deployments that planWithVolume may warn about.
var warningMarks = [][]byte{[]byte(`"volume":{`), []byte(`"wasm_module_url":"`), []byte(`"check":{`), []byte(`"canary":[`)}

// warnVolumes adds the warnings of planWithVolume for deployments that were stored up to a log
// index. On an error, only the warning is lost.
func (rq request) warnVolumes(index uint64, stored ...storage.PutDeployment) {
	if rq.s.deps.PlanInput == nil {
		return
	}
	for _, d := range stored {
		var subject planSubject
		_, err := rq.look(storage.ReadOptions{Consistency: storage.Stale, MinIndex: index}, func(r storage.Reader) error {
			pkg, err := storage.DecodePackageFor(r, &model.Deployment{PackageName: d.Package, ClassKey: d.Class})
			if pkg != nil && hasVolumesOrModules(pkg) || slices.ContainsFunc(warningMarks, func(mark []byte) bool { return bytes.Contains(d.Document, mark) }) {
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

// hasVolumesOrModules reports whether a package has a persistent class or a function with a module.
func hasVolumesOrModules(p *model.Package) bool {
	return slices.ContainsFunc(p.Classes, func(c model.Class) bool { return c.StateSpec != nil && c.StateSpec.Persistent }) ||
		slices.ContainsFunc(p.Functions, func(f model.Function) bool { return f.ProvisionConfig != nil && f.ProvisionConfig.WasmModuleURL != nil })
}
