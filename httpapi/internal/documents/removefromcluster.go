package documents

import (
	"errors"
	"fmt"
	"slices"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// removeFromCluster removes a cluster from a deployment's targets, so that its unit there is
// deleted and its other units stay.
func removeFromCluster(rq web.Request, cluster string) error {
	wait, err := rq.QueryWait()
	if err != nil {
		return err
	}
	d, res, err := ChangeDeployment(rq, "remove from "+cluster, func(r storage.Reader, d *model.Deployment) error {
		return dropTarget(r, d, cluster)
	})
	if err != nil {
		return err
	}
	code, message := fasthttp.StatusOK, "Deployment deleted from cluster "+cluster
	if wait > 0 {
		gone, err := awaitNoUnits(rq, d.Key, cluster, res.Index, wait)
		if err != nil {
			rq.Node.Logger.Warn("watch units for a waiting client", "key", d.Key, "cluster", cluster, "err", err)
		}
		if !gone {
			code, message = fasthttp.StatusAccepted, "Deployment is being deleted from cluster "+cluster
		}
	}
	return rq.AnswerJSON(code, appendDeletion(nil, d.Key, message, cluster, []string{cluster}))
}

// errNoDeployment means that no deployment has the name.
var errNoDeployment = errors.New("the deployment does not exist")

// onlyIn reports whether cluster is the deployment's only cluster: the deployment targets no other, or it has no
// targets and is placed in no other. Deleting the deployment from that cluster then deletes it entirely. version is the
// version that was read, or 0 if the deployment is already being deleted. If the deployment does not exist, the error
// is errNoDeployment.
func onlyIn(rq web.Request, name, cluster string) (version uint64, only bool, err error) {
	_, err = rq.View(storage.ReadOptions{}, func(r storage.Reader) error {
		d, found, err := web.ReadDeployment(r, name)
		if err != nil {
			return err
		}
		if !found {
			return errNoDeployment
		}
		version, only = d.ResourceVersion, len(d.TargetEnvs) == 1 && d.TargetEnvs[0] == cluster
		if len(d.TargetEnvs) == 0 {
			only = len(d.PlacedOn) == 1 && d.PlacedOn[0].Cluster == cluster
		}
		if d.DeletionRequestedAt != nil {
			version = 0
		}
		return nil
	})
	return version, only, err
}

// dropTarget removes a cluster from a deployment's target_envs. If the deployment neither names that cluster nor can be
// placed there by the planner, it stays unchanged: any unit that it had there is being removed, or already gone.
func dropTarget(r storage.Reader, d *model.Deployment, cluster string) error {
	conflict := func(format string, args ...any) error {
		e := model.Errorf(model.CodeConflict, format, args...)
		e.Problems = []model.Problem{{Path: "cluster", Message: e.Message}}
		return e
	}
	i := slices.Index(d.TargetEnvs, cluster)
	if i < 0 {
		planned, err := plannedOnto(r, d, cluster)
		if err != nil {
			return err
		}
		if planned {
			return conflict("deployment %q does not name cluster %q in target_envs; the planner chooses its clusters: cordon or drain the cluster, or change placement",
				d.Key, cluster)
		}
		return knownCluster(r, d.Key, cluster)
	}
	if len(d.TargetEnvs) == 1 {
		// The other targets were removed since onlyIn checked. Refuse to remove the last one, because a deployment
		// without targets could be placed anywhere.
		return conflict("%q is the only remaining target of deployment %q: try again", cluster, d.Key)
	}
	d.TargetEnvs = slices.Delete(slices.Clone(d.TargetEnvs), i, i+1)
	delete(d.EnvTemplates, cluster)
	delete(d.EnvOverrides, cluster)
	if d.ODGM != nil {
		delete(d.ODGM.EnvNodeIDs, cluster)
	}
	return nil
}

// plannedOnto reports whether the planner may choose a cluster that a deployment does not name. It may if the
// deployment has no targets, if the deployment targets one of the cluster's environments, or if the cluster has taken
// over from a target after a failover.
func plannedOnto(r storage.Reader, d *model.Deployment, cluster string) (bool, error) {
	standsIn := slices.ContainsFunc(d.PlacedOn, func(p model.PlacedCluster) bool { return p.Cluster == cluster && p.For != "" })
	if len(d.TargetEnvs) == 0 || standsIn {
		return true, nil
	}
	doc, err := r.Get(storage.ClusterKey(cluster))
	if err != nil || doc == nil {
		return false, err
	}
	c, err := model.ParseCluster(doc)
	if err != nil {
		return false, fmt.Errorf("read cluster %q: %w", cluster, err)
	}
	return slices.ContainsFunc(d.TargetEnvs, func(env string) bool { return slices.Contains(c.Environments, env) }), nil
}

// knownCluster returns an error for an unknown cluster name, because reporting success would hide a
// typo. A deleted cluster counts as known while units are still recorded for it.
func knownCluster(r storage.Reader, key, cluster string) error {
	doc, err := r.Get(storage.ClusterKey(cluster))
	if err != nil || doc != nil {
		return err
	}
	units, err := storage.DecodeUnits(r, key)
	if err != nil || slices.ContainsFunc(units, func(u model.UnitStatus) bool { return u.Cluster == cluster }) {
		return err
	}
	return web.ClusterMissing(cluster)
}
