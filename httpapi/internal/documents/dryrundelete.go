package documents

import (
	"math"
	"slices"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

const wouldDelete = "delete"

// maxNamedDeletions limits how many deployments a deletionPlan lists.
const maxNamedDeletions = 100

// noVersion is a version that no document has. The clients of the previous release send it as If-Match with each dry
// run, and expect the dry run to ignore it.
const noVersion = math.MaxInt64

// dryRunPrecondition returns the precondition for the dry run of a write.
func dryRunPrecondition(rq web.Request) (web.Precondition, error) {
	_, pre, err := rq.WriteOptions()
	if pre.Version == noVersion {
		pre = web.Precondition{}
	}
	return pre, err
}

// dryRunDelete responds with the predicted result of a deletion, or with the error that the deletion would get. The
// callback look adds to the answer what would be deleted along with the document, such as its units.
func dryRunDelete(rq web.Request, prefix, name string, command func(ifMatch uint64) storage.Command, look func(r storage.Reader, answer *model.DeletionPlan) error) error {
	pre, err := dryRunPrecondition(rq)
	if err != nil {
		return err
	}
	if pre, err = pre.Resolve(rq, prefix, name); err != nil {
		return err
	}
	var answer model.DeletionPlan
	if _, err := rq.View(storage.ReadOptions{}, func(r storage.Reader) error {
		answer = model.DeletionPlan{ID: name, Would: wouldDelete, Deployments: []string{}, Clusters: []string{}}
		return look(r, &answer)
	}); err != nil {
		return err
	}
	if _, err := dryRunCommands(rq, []storage.Command{command(pre.Version)}, func(storage.Reader, []storage.Result) error { return nil }); err != nil {
		return pre.TranslateError(err)
	}
	slices.Sort(answer.Clusters)
	return rq.AnswerValue(&answer)
}

func dryRunDeletePackage(rq web.Request, name string, cascade bool) error {
	return dryRunDelete(rq, storage.PackagePrefix, name,
		func(ifMatch uint64) storage.Command {
			return storage.DeletePackage{Name: name, IfMatch: ifMatch, Cascade: cascade}
		},
		func(r storage.Reader, answer *model.DeletionPlan) error {
			return storage.ByPackage.Scan(r, name, "", func(key string) (bool, error) {
				if len(answer.Deployments) < maxNamedDeletions {
					answer.Deployments = append(answer.Deployments, key)
				} else {
					answer.Omitted++
				}
				return true, addUnits(answer, r, key)
			})
		})
}

func dryRunDeleteDeployment(rq web.Request, name string) error {
	return dryRunDelete(rq, storage.DeploymentPrefix, name,
		func(ifMatch uint64) storage.Command { return storage.DeleteDeployment{Key: name, IfMatch: ifMatch} },
		func(r storage.Reader, answer *model.DeletionPlan) error { return addUnits(answer, r, name) })
}

// DryRunDeleteCluster answers with what the deletion of a cluster would do.
func DryRunDeleteCluster(rq web.Request, name string, force bool) error {
	return dryRunDelete(rq, storage.ClusterPrefix, name,
		func(ifMatch uint64) storage.Command {
			return storage.DeleteCluster{Name: name, IfMatch: ifMatch, Force: force}
		},
		func(r storage.Reader, answer *model.DeletionPlan) (err error) {
			if rq.Node.IsClusterConfigured != nil && rq.Node.IsClusterConfigured(name) {
				answer.Message = "The configuration of this node names the cluster: it comes back unless it is removed there first"
			}
			if answer.Units, err = storage.CountUnitsOnCluster(r, name); answer.Units > 0 {
				answer.Clusters = []string{name}
			}
			return err
		})
}

// addUnits adds a deployment's units to those that would be deleted.
func addUnits(p *model.DeletionPlan, r storage.Reader, deployment string) error {
	units, err := storage.DecodeUnits(r, deployment)
	for _, unit := range units {
		p.Units++
		if !slices.Contains(p.Clusters, unit.Cluster) {
			p.Clusters = append(p.Clusters, unit.Cluster)
		}
		if unit.Volume != nil && len(p.Claims) < maxNamedDeletions && !slices.Contains(p.Claims, unit.LiveClaim()) {
			p.Claims = append(p.Claims, unit.LiveClaim())
		}
	}
	return err
}

// noDryRunWith refuses a dry run combined with a parameter that dry runs do not support.
func noDryRunWith(name string) error {
	return model.Errorf(model.CodeInvalid, "dry_run cannot be combined with %s", name)
}
