package fleet

import (
	"slices"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// DeleteReplacedUnit deletes a leftover unit: one that the legacy package manager, which oprc-pm succeeds, replaced
// with a newer unit but left running. It refuses any other unit, because the units that a deployment uses are managed
// only through the deployment.
func DeleteReplacedUnit(rq web.Request, key string) error {
	id, err := rq.PathParam("id")
	if err != nil {
		return err
	}
	d, units, err := rq.DeploymentAndUnits(key)
	if err != nil {
		return err
	}
	at := slices.IndexFunc(units, func(u model.UnitStatus) bool { return u.ID == id })
	switch {
	case at < 0:
		return model.Errorf(model.CodeNotFound, "deployment %q has no unit %q", key, id)
	case units[at].Adoption != model.AdoptionHeld:
		return model.Errorf(model.CodeConflict, "unit %q is in use by deployment %q: only a held unit can be ended", id, key)
	}
	now := time.Now().UTC()
	unit := units[at]
	rq.SetAuditCluster(unit.Cluster)
	unit.Phase, unit.Message, unit.LastTransitionTime = model.UnitDeleting, "ended by hand", now
	unit.Reason, unit.Part, unit.Function = "", "", ""
	if _, err := rq.Apply(storage.RecordUnitStatus{Deployment: key, Generation: d.Generation, Put: []model.UnitStatus{unit}, Events: []model.Event{{
		At: now, Type: model.EventNormal, Kind: model.EventAboutDeployment, Name: key, Reason: "HeldUnitEnded", Message: "unit " + id + " in cluster " + unit.Cluster + " is ended by hand",
	}}}, ""); err != nil {
		return err
	}
	rq.Ctx.SetStatusCode(fasthttp.StatusNoContent)
	return nil
}
