package httpapi

import (
	"cmp"
	"context"
	"slices"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// developerDeployment returns the deployment in the path and its units, if the caller is a developer
// in its project. Other writes have their project checked at commit, but these requests commit
// nothing.
func (rq request) developerDeployment() (d model.Deployment, units []model.UnitStatus, err error) {
	key, err := rq.pathParam("key")
	if err != nil {
		return d, nil, err
	}
	var found bool
	if _, err = rq.view(storage.ReadOptions{}, func(r storage.Reader) (err error) {
		if d, found, err = readDeployment(r, key); err == nil && found {
			units, err = storage.DecodeUnits(r, key)
		}
		return err
	}); err != nil {
		return d, nil, err
	}
	if !found {
		return d, nil, deploymentMissing(key)
	}
	ctx := rq.deadline(rq.s.live.Load().RequestTimeout)
	defer ctx.release()
	now := rq.standing() // the caller's rights may have changed in this view
	if err := rq.stillDeveloper(ctx, &now, &d); err != nil {
		return d, nil, err
	}
	project := cmp.Or(d.Project, model.DefaultProject)
	if wanted := rq.ctx.Request.Header.Peek(headerProject); rq.route.verb == access.Write && len(wanted) > 0 && string(wanted) != project {
		return d, nil, model.Errorf(model.CodeForbidden, "deployment %q is in project %s, and the request is limited to %s by --project, OPRC_PROJECT or the header %s",
			key, project, printable(wanted), headerProject)
	}
	if rq.s.deps.Kubernetes == nil {
		return d, nil, model.Errorf(model.CodeConflict, "this node has no access to Kubernetes")
	}
	return d, units, nil
}

// stillDeveloper checks that the caller has the route's right now, in the project of a deployment.
func (rq request) stillDeveloper(ctx context.Context, now *standing, d *model.Deployment) error {
	if err := now.check(ctx); err != nil {
		return err
	}
	project := cmp.Or(d.Project, model.DefaultProject)
	if c := now.caller; c != nil && rq.s.cfg.Auth == config.AuthEnforce && !(c.Rights|c.Projects[project]).Has(rq.route.resource, rq.route.verb) {
		rq.s.metrics.refusals[whyNoRight].Inc()
		return model.Errorf(model.CodeForbidden, "this needs the role developer in project %s: an admin can give it (oprc-pm access grant developer %s --project %[1]s)",
			project, shell.Quote(c.Principal))
	}
	return nil
}

func (rq request) logQuery() (q model.LogQuery, err error) {
	if q.Cluster, err = rq.queryName("cluster"); err != nil {
		return q, err
	}
	if q.DataGrid, _, err = rq.queryBool("data_grid"); err != nil {
		return q, err
	}
	if q.Previous, _, err = rq.queryBool("previous"); err != nil {
		return q, err
	}
	if q.After, _, err = rq.query("after"); err != nil {
		return q, err
	}
	var given bool
	if q.Tail, given, err = rq.queryCount("tail"); err == nil && given && (q.Tail < 1 || q.Tail > model.MaxLogLines) {
		err = invalidField("tail", "must be from 1 to %d", model.MaxLogLines)
	}
	return q, err
}

func (s *Server) handleLogs(rq request) error {
	q, err := rq.logQuery()
	if err != nil {
		return err
	}
	d, units, err := rq.developerDeployment()
	if err != nil {
		return err
	}
	if q.Cluster != "" {
		if units = slices.DeleteFunc(units, func(u model.UnitStatus) bool { return u.Cluster != q.Cluster }); len(units) == 0 {
			return model.Errorf(model.CodeNotFound, "deployment %q has no unit in cluster %q", d.Key, q.Cluster)
		}
	}
	ctx := rq.deadline(s.live.Load().RequestTimeout)
	defer ctx.release()
	logs, err := s.deps.Kubernetes.Logs(ctx, units, q)
	if err != nil {
		return err
	}
	return rq.answerLarge(&logs)
}

// handleRestart replaces the pod of a data grid on a volume. It responds once Kubernetes has
// accepted the request.
func (s *Server) handleRestart(rq request) error {
	d, units, err := rq.developerDeployment()
	if err != nil {
		return err
	}
	units = slices.DeleteFunc(units, func(u model.UnitStatus) bool { return u.Phase == model.UnitDeleting })
	switch {
	case slices.ContainsFunc(units, func(u model.UnitStatus) bool { return u.Volume == nil }):
		return model.Errorf(model.CodeConflict, "deployment %q keeps its objects in memory, and a restart would lose them; to restart only its functions, run oprc-pm rollout restart %s --functions", d.Key, shell.Quote(d.Key))
	case len(units) == 0:
		return model.Errorf(model.CodeConflict, "deployment %q has no data grid", d.Key)
	}
	var revision model.Revision
	if _, err := rq.look(storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) (err error) {
		revision, _, err = storage.DecodeRevision(r, d.Key, d.Revision)
		return err
	}); err != nil {
		return err
	}
	if err := rq.missingModule(revision.Deployment.Functions); err != nil {
		return model.Errorf(model.CodeOf(err), "the data grid would not answer after a restart: %s", asModelError(err).Message)
	}
	// During a change there are two units, and only one of them has a pod to restart.
	ctx := rq.deadline(s.live.Load().RequestTimeout)
	defer ctx.release()
	for _, unit := range units {
		if err = s.deps.Kubernetes.Restart(ctx, unit); err == nil {
			return rq.answerJSON(fasthttp.StatusOK, append(appendOutcome(nil, d.Key, "restarted", "The data grid gets a new pod"), '}', '\n'))
		}
	}
	return err
}

// handleRestartFunctions responds once each cluster has accepted the restart or failed. It is no
// option of handleRestart, because an older node would ignore that and restart the data grid.
func (s *Server) handleRestartFunctions(rq request) error {
	return rq.answerRestart(Kubernetes.RestartFunctions)
}

func (s *Server) handleFunctionsRestarted(rq request) error {
	return rq.answerRestart(Kubernetes.FunctionsRestarted)
}

func (rq request) answerRestart(ask func(Kubernetes, context.Context, []model.UnitStatus) (model.FunctionRestart, error)) error {
	d, units, err := rq.developerDeployment()
	if err != nil {
		return err
	}
	if len(units) == 0 {
		return model.Errorf(model.CodeConflict, "deployment %q runs in no cluster; to see why, run oprc-pm rollout status %s", d.Key, shell.Quote(d.Key))
	}
	ctx := rq.deadline(rq.s.live.Load().RequestTimeout)
	defer ctx.release()
	restart, err := ask(rq.s.deps.Kubernetes, ctx, units)
	if err != nil {
		return err
	}
	return rq.answerValue(restart)
}
