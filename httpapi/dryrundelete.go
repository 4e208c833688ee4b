package httpapi

import (
	"math"
	"slices"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// deletionPlan is what a deletion would lead to.
type deletionPlan struct {
	ID    string `json:"id"`
	Would string `json:"would"`
	// Deployments go with it. Omitted is how many are not named, since there are so many.
	Deployments []string `json:"deployments"`
	Omitted     int      `json:"omitted"`
	// Units end, or of a cluster are forgotten, in Clusters.
	Units    int      `json:"units"`
	Clusters []string `json:"clusters"`
	// Claims stay, with their objects.
	Claims []string `json:"claims,omitempty"`
	// Message says what else there is to know.
	Message string `json:"message,omitempty"`
}

const wouldDelete = "delete"

// maxNamedDeletions bounds how many deployments a deletionPlan names.
const maxNamedDeletions = 100

// noVersion is one that no document has. Nodes of releases without a dry run of something do
// it. A client that may reach one of them says If-Match: "9223372036854775807": such a node
// finds another version, and changes nothing.
const noVersion = math.MaxInt64

// dryRunPrecondition is the precondition of a write that is only tried.
func (rq request) dryRunPrecondition() (precondition, error) {
	_, pre, err := rq.writeOptions()
	if pre.version == noVersion {
		pre = precondition{}
	}
	return pre, err
}

// dryRunDelete answers what a deletion would lead to, or refuses it as the deletion would be.
// look finds out what goes with it.
func (rq request) dryRunDelete(prefix, name string, command func(ifMatch uint64) storage.Command, look func(r storage.Reader, answer *deletionPlan) error) error {
	pre, err := rq.dryRunPrecondition()
	if err != nil {
		return err
	}
	if pre, err = pre.on(rq, prefix, name); err != nil {
		return err
	}
	var answer deletionPlan
	if _, err := rq.view(storage.ReadOptions{}, func(r storage.Reader) error {
		answer = deletionPlan{ID: name, Would: wouldDelete, Deployments: []string{}, Clusters: []string{}}
		return look(r, &answer)
	}); err != nil {
		return err
	}
	if _, err := rq.rehearse([]storage.Command{command(pre.version)}, func(storage.Reader, []storage.Result) error { return nil }); err != nil {
		return pre.explain(err)
	}
	slices.Sort(answer.Clusters)
	return rq.answerValue(&answer)
}

func (rq request) dryRunDeletePackage(name string, cascade bool) error {
	return rq.dryRunDelete(storage.PackagePrefix, name,
		func(ifMatch uint64) storage.Command {
			return storage.DeletePackage{Name: name, IfMatch: ifMatch, Cascade: cascade}
		},
		func(r storage.Reader, answer *deletionPlan) error {
			return storage.ByPackage.Scan(r, name, "", func(key string) (bool, error) {
				if len(answer.Deployments) < maxNamedDeletions {
					answer.Deployments = append(answer.Deployments, key)
				} else {
					answer.Omitted++
				}
				return true, answer.addUnits(r, key)
			})
		})
}

func (rq request) dryRunDeleteDeployment(name string) error {
	return rq.dryRunDelete(storage.DeploymentPrefix, name,
		func(ifMatch uint64) storage.Command { return storage.DeleteDeployment{Key: name, IfMatch: ifMatch} },
		func(r storage.Reader, answer *deletionPlan) error { return answer.addUnits(r, name) })
}

func (rq request) dryRunDeleteCluster(name string, force bool) error {
	return rq.dryRunDelete(storage.ClusterPrefix, name,
		func(ifMatch uint64) storage.Command {
			return storage.DeleteCluster{Name: name, IfMatch: ifMatch, Force: force}
		},
		func(r storage.Reader, answer *deletionPlan) (err error) {
			if rq.s.deps.Configured != nil && rq.s.deps.Configured(name) {
				answer.Message = "The configuration of this node names the cluster: it comes back unless it is taken out there first"
			}
			if answer.Units, err = storage.CountUnitsOnCluster(r, name); answer.Units > 0 {
				answer.Clusters = []string{name}
			}
			return err
		})
}

// addUnits adds the units of a deployment to those that end.
func (p *deletionPlan) addUnits(r storage.Reader, deployment string) error {
	units, err := storage.DecodeUnits(r, deployment)
	for _, unit := range units {
		p.Units++
		if !slices.Contains(p.Clusters, unit.Cluster) {
			p.Clusters = append(p.Clusters, unit.Cluster)
		}
		if unit.Volume != nil && len(p.Claims) < maxNamedDeletions && !slices.Contains(p.Claims, unit.Volume.Claim) {
			p.Claims = append(p.Claims, unit.Volume.Claim)
		}
	}
	return err
}

// noDryRunWith refuses a dry run together with a parameter that it does not know.
func noDryRunWith(name string) error {
	return model.Errorf(model.CodeInvalid, "dry_run does not go together with %s", name)
}
