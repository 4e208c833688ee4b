package fleet

import (
	"cmp"
	"context"
	"slices"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/httpapi/internal/documents"
	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

func logQuery(rq web.Request) (q model.LogQuery, err error) {
	if q.Cluster, err = rq.QueryName("cluster"); err != nil {
		return q, err
	}
	if q.DataGrid, _, err = rq.QueryBool("data_grid"); err != nil {
		return q, err
	}
	if q.Previous, _, err = rq.QueryBool("previous"); err != nil {
		return q, err
	}
	if q.After, _, err = rq.Query("after"); err != nil {
		return q, err
	}
	var given bool
	if q.Tail, given, err = rq.QueryCount("tail"); err == nil && given && (q.Tail < 1 || q.Tail > model.MaxLogLines) {
		err = web.InvalidField("tail", "must be from 1 to %d", model.MaxLogLines)
	}
	return q, err
}

// Logs answers GET /api/v1/deployments/{key}/logs.
func Logs(rq web.Request) error {
	q, err := logQuery(rq)
	if err != nil {
		return err
	}
	d, units, err := rq.AuthorizedDeployment()
	if err != nil {
		return err
	}
	if sites := d.Sites(); sites != nil && sites.Total > maxCountedClusters && q.Cluster == "" {
		return model.Errorf(model.CodeInvalid, "the deployment runs at %d sites: choose one with --cluster (the query parameter cluster)", sites.Total).Because(model.ReasonChooseCluster)
	}
	if q.Cluster != "" {
		if units = slices.DeleteFunc(units, func(u model.UnitStatus) bool { return u.Cluster != q.Cluster }); len(units) == 0 {
			return model.Errorf(model.CodeNotFound, "deployment %q has no unit in cluster %q", d.Key, q.Cluster)
		}
	}
	ctx := rq.TimeoutContext(rq.Node.LiveConfig.Load().RequestTimeout)
	defer ctx.Release()
	logs, err := rq.Node.Kubernetes.Logs(ctx, units, q)
	if err != nil {
		return err
	}
	return rq.AnswerLarge(&logs)
}

// Restart replaces the pod of a data grid that keeps its objects on a volume. It responds once Kubernetes has accepted
// the request.
func Restart(rq web.Request) error {
	return withRestartable(rq, func(ctx context.Context, unit model.UnitStatus, prepared string) error {
		if err := rq.Node.Kubernetes.Restart(ctx, unit, prepared); err != nil {
			return err
		}
		return rq.AnswerJSON(fasthttp.StatusOK, append(documents.AppendOutcome(nil, unit.DeploymentKey, "restarted", "The data grid gets a new pod"), '}', '\n'))
	})
}

// PrepareRestart reports what Restart would change. If the restart brings a new image, it makes the cluster pull that
// image in advance.
func PrepareRestart(rq web.Request) error {
	return withRestartable(rq, func(ctx context.Context, unit model.UnitStatus, prepared string) error {
		return rq.AnswerResult(rq.Node.Kubernetes.PrepareRestart(ctx, unit, prepared))
	})
}

// withRestartable refuses the restart of a data grid if that would do harm. Otherwise it calls answer for each of the
// deployment's units, until one call succeeds.
func withRestartable(rq web.Request, answer func(ctx context.Context, unit model.UnitStatus, prepared string) error) error {
	prepared, _, err := rq.Query("prepared")
	if err := cmp.Or(err, rq.RefuseEmpty("prepared")); err != nil {
		return err
	}
	d, units, cluster, err := restartedUnits(rq)
	if err != nil {
		return err
	}
	units = slices.DeleteFunc(units, func(u model.UnitStatus) bool { return u.Phase == model.UnitDeleting })
	switch {
	case slices.ContainsFunc(units, func(u model.UnitStatus) bool { return u.Volume == nil }):
		return model.Errorf(model.CodeConflict, "deployment %q keeps its objects in memory, and a restart would lose them; to restart only its functions, run oprc-pm rollout restart %s --functions", d.Key, shell.Quote(d.Key))
	case cluster == "" && d.Sites() != nil && d.Sites().Total > 1:
		return model.Errorf(model.CodeConflict, "deployment %q has a data grid at each site, and a restart would stop them all at once; name one site with --cluster, or restart one after the other with --all-clusters", d.Key)
	case len(units) == 0:
		return model.Errorf(model.CodeConflict, "deployment %q has no data grid", d.Key)
	}
	force, _, err := rq.QueryBool("force")
	if err != nil {
		return err
	}
	if at := slices.IndexFunc(units, func(u model.UnitStatus) bool { return u.Fullness() == model.FullEarlier }); at >= 0 {
		if units = units[at : at+1]; !force { // a successor would only wait for this unit
			return model.Errorf(model.CodeConflict, "%s; force=true restarts it anyway", units[0].FullnessText())
		}
	}
	var revision model.Revision
	if _, err := rq.ViewWithoutHeaders(storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) (err error) {
		revision, _, err = storage.DecodeRevision(r, d.Key, d.Revision)
		return err
	}); err != nil {
		return err
	}
	if err := plans.MissingModule(rq, revision.Deployment.Functions); err != nil {
		return model.Errorf(model.CodeOf(err), "the data grid would not answer after a restart: %s", web.AsModelError(err).Message)
	}
	// While one unit replaces another, a cluster has two units, and only one of them has a pod to restart. So try each
	// unit.
	ctx, cancel := context.WithTimeout(rq.Node.Base, siteTimeout)
	defer cancel()
	for _, unit := range units {
		rq.SetAuditCluster(unit.Cluster)
		if err = answer(ctx, unit, prepared); err == nil {
			return nil
		}
	}
	return err
}

// restartedUnits returns the units of the deployment in the request path. If the request names a cluster, it returns
// only the units in that cluster.
func restartedUnits(rq web.Request) (d model.Deployment, units []model.UnitStatus, cluster string, err error) {
	cluster, err = rq.QueryName("cluster")
	if err = cmp.Or(err, rq.RefuseEmpty("cluster")); err != nil {
		return d, nil, "", err
	}
	rq.SetAuditCluster(cluster)
	if d, units, err = rq.AuthorizedDeployment(); err != nil || cluster == "" {
		return d, units, "", err
	}
	all := plan.ClustersOf(units)
	if units = slices.DeleteFunc(units, func(u model.UnitStatus) bool { return u.Cluster != cluster }); len(units) == 0 {
		err = model.Errorf(model.CodeConflict, "deployment %q has no unit in cluster %s; it has units in %s", d.Key, cluster, cmp.Or(model.NameList(all), "no cluster"))
	}
	return d, units, cluster, err
}

// RestartFunctions restarts the pods of a deployment's functions. It responds once each cluster has accepted the
// restart or failed.
func RestartFunctions(rq web.Request) error {
	return answerRestart(rq, web.Kubernetes.RestartFunctions)
}

// GetFunctionRestartStatus reports the progress of a restart of a deployment's functions. It answers GET
// /api/v1/deployments/{key}/restart-functions.
func GetFunctionRestartStatus(rq web.Request) error {
	return answerRestart(rq, web.Kubernetes.FunctionsRestarted)
}

func answerRestart(rq web.Request, ask func(web.Kubernetes, context.Context, []model.UnitStatus) (model.FunctionRestart, error)) error {
	d, units, _, err := restartedUnits(rq)
	if err != nil {
		return err
	}
	if len(units) == 0 {
		return model.Errorf(model.CodeConflict, "deployment %q runs in no cluster; to see why, run oprc-pm rollout status %s", d.Key, shell.Quote(d.Key))
	}
	ctx := rq.TimeoutContext(rq.Node.LiveConfig.Load().RequestTimeout)
	defer ctx.Release()
	return rq.AnswerResult(ask(rq.Node.Kubernetes, ctx, units))
}
