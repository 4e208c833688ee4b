package documents

import (
	"slices"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// pinnedWrite holds the commands for the deployments that a route for one document writes.
type pinnedWrite struct {
	// versions must be stored with the deployments, and before them.
	versions []storage.Command
	puts     []storage.PutDeployment
	// generation is that of the first deployment before the write, or 0 if it is new. It is read only with versions.
	generation uint64
}

// newPinnedWrite prepares the write of deployments, and changes them to what would be stored. packages are written
// with them. A surprise gives only a warning, because the platform's clients can't allow it.
func newPinnedWrite(rq web.Request, packages []model.Package, deployments []model.Deployment) (w pinnedWrite, _ error) {
	options := storage.ReadOptions{}
	statesPin := func(d model.Deployment) bool { return d.PackageVersion != "" }
	if !slices.ContainsFunc(deployments, statesPin) && !web.MayUseVersions(rq) {
		options.Consistency = storage.Stale // a plain write must not wait for the leader once more
	}
	var pins *plans.Pins
	stated := slices.Clone(deployments)
	_, err := rq.ViewWithoutHeaders(options, func(r storage.Reader) (err error) {
		w, pins = pinnedWrite{puts: make([]storage.PutDeployment, len(deployments))}, plans.NewPins(r, packages, nil)
		copy(deployments, stated)
		for i := range deployments {
			if w.puts[i], err = pins.Put(&deployments[i], true); err != nil {
				return err
			}
		}
		if w.versions, err = plans.PutVersions(pins.TakeSnapshots()); err != nil || len(w.versions) == 0 {
			return err
		}
		before, _, err := web.ReadDeployment(r, deployments[0].Key)
		w.generation = before.Generation
		return err
	})
	if err != nil {
		return w, err
	}
	for _, f := range pins.Surprises[:min(len(pins.Surprises), web.MaxWarnings)] {
		rq.Warn(f.Warning.String())
	}
	return w, nil
}

// commands returns the commands of the write, after those that are given.
func (w pinnedWrite) commands(first ...storage.Command) []storage.Command {
	all := append(first, w.versions...)
	for _, put := range w.puts {
		all = append(all, put)
	}
	return all
}

// storeOne commits the write of a single deployment, and returns the result for that deployment.
func (w pinnedWrite) storeOne(rq web.Request, id string) (storage.Result, error) {
	res, err := rq.Apply(plans.AsOne(w.commands()), id)
	if err != nil || len(w.versions) == 0 {
		return res, err
	}
	// The result of several commands describes none of them. A new version means a new pin, so the deployment has changed.
	rq.SetAuditName(w.puts[0].Key)
	res.ResourceVersion, res.Generation = res.Index, w.generation+1
	if w.generation == 0 {
		res.Outcome = storage.Created
	}
	return res, nil
}

// keptDisabled returns the field disabled as plans.KeepDisabled sets it, for the route that stores one package.
func keptDisabled(rq web.Request, pkg model.Package) (*bool, error) {
	if pkg.Disabled != nil || !web.MayUseVersions(rq) {
		return pkg.Disabled, nil
	}
	_, err := rq.ViewWithoutHeaders(storage.ReadOptions{}, func(r storage.Reader) error { return plans.KeepDisabled(r, &pkg) })
	return pkg.Disabled, err
}

// warnOfConstraints warns about the constraints of a package that nothing satisfies.
func warnOfConstraints(rq web.Request, pkg *model.Package) {
	if len(model.ConstraintsIn(pkg.Dependencies)) == 0 {
		return
	}
	warnings, _ := web.Query(rq, func(r storage.Reader) ([]string, error) { return plans.UnsatisfiedConstraints(r, pkg) }) // an error only costs a warning
	for _, text := range warnings[:min(len(warnings), web.MaxWarnings)] {
		rq.Warn(text)
	}
}
