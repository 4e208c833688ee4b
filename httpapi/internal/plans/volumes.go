package plans

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

const (
	// OptionalQueryTimeout limits how long a request waits for a cluster or a node whose answer it can do without, for
	// example to warn about volumes or modules.
	OptionalQueryTimeout = 3 * time.Second
	// clockSlack is how far a Kubernetes cluster's clock may lag behind ours.
	clockSlack = 3 * time.Second
)

// checkedPlan is a plan with its warnings, including what the cluster reports about the plan's volume.
type checkedPlan struct {
	plan.Plan
	// warning joins all warnings about the plan. Examples are a persistent class that gets no volume, a volume that
	// already holds objects or has another size than requested, a module that a cluster can't download, downtime while
	// modules compile, a rollout check or canary that can't work, and a method without a function.
	warning string
	// oldClaim is set if the deployment moves back to a cluster in which it ran before. It is the PersistentVolumeClaim
	// (claim) that the deployment left behind there.
	oldClaim model.BoundClaim
}

// planWithWarnings adds the warnings to a plan. If the plan's volume is not in use yet, or should have a certain size,
// it asks the cluster about that volume. If the cluster can't provide the volume, the deployment is planned again
// without one, unless it requires a volume or has already served calls.
func planWithWarnings(rq web.Request, drafted draft, have []model.UnitStatus) (checkedPlan, error) {
	in, made, err := drafted.in, drafted.made, drafted.err
	var warning string
	var old model.BoundClaim
	d, served := &in.Deployment, slices.ContainsFunc(have, func(u model.UnitStatus) bool { return u.Served })
	v := made.Volume()
	arrives := v != nil && !slices.ContainsFunc(have, func(u model.UnitStatus) bool {
		return u.Cluster == made.Units[0].TargetCluster && u.Phase != model.UnitDeleting
	})
	if made.Everywhere() && made.Stateful && (!served || d.SiteSelection == "") {
		warning = "each site has its own objects, so the sites' routers must not be linked: while a site's data grid is away, another site's would take its writes"
	}
	if v != nil && !made.Everywhere() && rq.Node.Kubernetes != nil && (!served || arrives || v.Request != nil && v.Request.Size != nil) {
		ctx := rq.TimeoutContext(OptionalQueryTimeout - time.Since(rq.Ctx.Time()))
		defer ctx.Release()
		obstacle, claim := rq.Node.Kubernetes.CheckVolume(ctx, made.Units[0])
		cluster, created := made.Units[0].TargetCluster, claim.CreatedAt.UTC().Format(time.RFC3339)
		switch {
		case obstacle != "" && served:
		case obstacle != "" && made.RequiresVolume():
			warning = "it waits for the volume that it asks for: cluster " + cluster + ": " + obstacle
		case obstacle != "":
			in.NoVolume = "cluster " + cluster + ": " + obstacle
			made, err = plan.Make(in)
		case claim.Name == "":
		case !served && claim.IsForeignTo(d):
			warning = fmt.Sprintf("it is held in cluster %s, because claim %s has the objects of another project", cluster, claim.Name)
		case served && arrives:
			old = claim
			warning = fmt.Sprintf("cluster %s still has claim %s of this class, created %s, so the class would continue there with its old objects", cluster, claim.Name, created)
		case !served && d.CreatedAt != nil && d.CreatedAt.Sub(claim.CreatedAt) > clockSlack:
			warning = fmt.Sprintf("it continues with the objects that an earlier deployment %s of %s left on claim %s, created %s", d.Key, made.Class, claim.Name, created)
		}
		warning = joinWarnings(warning, sizeWarning(claim, v.Request))
	}
	if v != nil && !served {
		warning = joinWarnings(defaultVolumeWarning(d, &made), warning, sameClassWarning(rq, d, made))
	}
	switch c := d.Persistent(); {
	case made.NoVolume == "", c.Status == model.ConditionTrue: // a change that gives up a volume waits, with its own message
	case made.StartedInMemory && c.Reason == model.ReasonNoVolume:
		warning = c.Message // the condition has the original cause
	default:
		warning = "objects are in memory: " + made.NoVolume
	}
	return checkedPlan{made, joinWarnings(warning, moduleWarning(rq.Node, made.Units), imageWarning(rq.Node, made.Units), compilePause(made, have), rolloutWarning(in, made), made.MethodsWarning()), old}, err
}

// defaultVolumeWarning explains the consequences of a volume that a class gets by default, and how to opt out. It
// returns "" if the plan has no such volume.
func defaultVolumeWarning(d *model.Deployment, made *plan.Plan) string {
	if v := made.Volume(); v == nil || v.Request != nil || !made.ClassSpec.LeavesOutPersistent() {
		return ""
	}
	optOut := " (for memory, give class " + d.ClassKey + " state_spec: {persistent: false})"
	if made.Everywhere() {
		return "by default the objects are on a volume at each site, so a site without storage will wait" + optOut
	}
	return "by default the objects are on a volume, so a drain or a second target will wait" + optOut
}

func joinWarnings(warnings ...string) string {
	return strings.Join(slices.DeleteFunc(warnings, func(w string) bool { return w == "" }), "; ")
}

// sameClassWarning returns a warning if another deployment serves the same class from its own volume in one of the
// plan's clusters, and otherwise "". That happens if a user changes a deployment's key in a file.
func sameClassWarning(rq web.Request, d *model.Deployment, made plan.Plan) (warning string) {
	seen := map[string]bool{d.Key: true}
	look := func(r storage.Reader, cluster string) error {
		return storage.UnitsOnCluster(r, cluster, func(key, _ string) (bool, error) {
			if seen[key] {
				return true, nil
			}
			seen[key] = true
			document, err := r.Get(storage.DeploymentKey(key))
			if !bytes.Contains(document, []byte(`"class_key":"`+d.ClassKey+`"`)) {
				return true, err
			}
			other, err := model.ParseDeployment(bytes.Clone(document))
			if err == nil && other.VolumeClaim != "" && slices.Contains(other.Collections(), d.Collections()[0]) {
				warning = fmt.Sprintf("deployment %s serves this class in cluster %s at the same path of the gateway, and keeps its objects; "+
					"this one begins without them, because each key has its own claim", key, cluster)
			}
			return warning == "", err
		})
	}
	// On an error, only the warning is lost.
	_, _ = rq.ViewWithoutHeaders(storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) (err error) {
		for i := 0; i < len(made.Units) && err == nil && warning == ""; i++ {
			err = look(r, made.Units[i].TargetCluster)
		}
		return err
	})
	return warning
}

// sizeWarning returns a warning if a PersistentVolumeClaim is larger than the deployment asks for, and otherwise "".
func sizeWarning(claim model.BoundClaim, request *model.VolumeSpec) string {
	if request == nil || request.Size == nil {
		return ""
	}
	has, unknown := model.ParseQuantity(claim.Size)
	wanted, err := model.ParseQuantity(*request.Size)
	if unknown != nil || err != nil || has <= wanted {
		return ""
	}
	return fmt.Sprintf("odgm.volume.size is %s, but claim %s keeps its %s, because Kubernetes does not shrink claims", *request.Size, claim.Name, claim.Size)
}

// warningMarks are JSON texts to search for in a deployment's document. If the document contains one, planWithWarnings
// may have a warning for it.
var warningMarks = [][]byte{[]byte(`"volume":{`), []byte(`"wasm_module_url":"`), checkMark, []byte(`"canary":[`), storage.EverywhereMark}

// WarnVolumes adds the warnings of planWithWarnings to the response, for deployments that were stored up to a log
// index. On an error, only the warning is lost.
func WarnVolumes(rq web.Request, index uint64, stored ...storage.PutDeployment) {
	if rq.Node.PlanInput == nil {
		return
	}
	for _, d := range stored {
		var subject Subject
		_, err := rq.ViewWithoutHeaders(storage.ReadOptions{Consistency: storage.Stale, MinIndex: index}, func(r storage.Reader) error {
			pkg, err := storage.DecodePackageFor(r, &model.Deployment{PackageName: d.Package, ClassKey: d.Class, PackageVersion: storage.DeploymentGuards(d.Document).Version})
			isMarked := slices.ContainsFunc(warningMarks, func(mark []byte) bool { return bytes.Contains(d.Document, mark) })
			if isMarked || pkg != nil && (hasVolumesOrModules(pkg) || mayLackFunction(d, pkg) || mayHaveDefaultVolume(rq.Node, d, pkg)) {
				subject, err = readAlone(r, d.Key)
			}
			return err
		})
		if err != nil || subject.Deployment.Key == "" || rq.WaitForClusterView(index) != nil {
			continue
		}
		checked, _ := planWithWarnings(rq, subject.draft(rq.Node, false), subject.RecordedUnits)
		warning := checked.warning
		// Warn about missing modules only here, after the write. planWithWarnings also serves dry runs, and the command
		// line uploads modules only after its dry run.
		if err := MissingModule(rq, checked.Functions); err != nil {
			warning = joinWarnings(warning, web.AsModelError(err).Message)
		}
		if warning != "" && len(stored) > 1 {
			warning = "deployment " + d.Key + ": " + warning
		}
		if warning != "" {
			rq.Warn(warning)
		}
	}
}

// hasVolumesOrModules reports whether a package has a persistent class or a function with a module.
func hasVolumesOrModules(p *model.Package) bool {
	return slices.ContainsFunc(p.Classes, model.Class.IsPersistent) ||
		slices.ContainsFunc(p.Functions, func(f model.Function) bool { return f.ProvisionConfig != nil && f.ProvisionConfig.WasmModuleURL != nil })
}

// mayHaveDefaultVolume reports whether a deployment may get a volume by default: it names exactly one cluster, the
// control plane has access to that cluster's Kubernetes, and the class leaves out state_spec.persistent. Most classes
// leave that field out, so the conditions on the cluster are what keeps most writes from needing a plan.
func mayHaveDefaultVolume(node *web.Node, d storage.PutDeployment, p *model.Package) bool {
	class, _ := (&model.Deployment{ClassKey: d.Class}).ClassIn(p)
	if len(d.Environments) != 1 || !class.LeavesOutPersistent() {
		return false
	}
	cluster, _ := node.Clusters.Cluster(d.Environments[0])
	return cluster.Health.InPlace
}

// mayLackFunction reports whether a deployment lists its own functions, but omits one that its class binds. Many
// clients always list the functions, so WarnVolumes would plan most of their writes if the mere presence of a list
// counted.
func mayLackFunction(d storage.PutDeployment, p *model.Package) bool {
	class, _ := (&model.Deployment{ClassKey: d.Class}).ClassIn(p)
	return bytes.Contains(d.Document, []byte(`"functions":[{`)) && slices.ContainsFunc(class.FunctionBindings, func(b model.FunctionBinding) bool {
		return !bytes.Contains(d.Document, []byte(`{"function_key":"`+b.FunctionKey+`"`))
	})
}
