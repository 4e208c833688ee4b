package documents

import (
	"cmp"
	"math"
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/httpapi/internal/preview"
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

// deletion describes the deletion of one document, for its dry run and for the check of its preview.
type deletion struct {
	prefix, name string
	command      func(ifMatch uint64) storage.Command
	// look adds what would be deleted along with the document, such as its units.
	look func(r storage.Reader, found *deletionPreview) error
}

// deletionPreview is what a deletion would do now.
type deletionPreview struct {
	model.DeletionPlan
	// documents are all that would be deleted. version is the resource version of the first.
	documents []preview.Edition
	version   uint64
	// abandoned counts the units of a cluster that is deleted. Other counts of units change during each rollout.
	abandoned int
}

// preview reads what the deletion would do, and compares that with the request's preview, if it has one.
func (d deletion) preview(rq web.Request) (found deletionPreview, _ error) {
	if _, err := rq.View(storage.ReadOptions{}, func(r storage.Reader) error {
		found = deletionPreview{DeletionPlan: model.DeletionPlan{ID: d.name, Would: wouldDelete, Deployments: []string{}, Clusters: []string{}}}
		document, err := r.Get([]byte(d.prefix + d.name))
		if err != nil || document == nil {
			return err // the command reports what is missing
		}
		found.version = storage.ResourceVersion(document)
		return cmp.Or(found.addDocument(d.name, document), d.look(r, &found))
	}); err != nil {
		return found, err
	}
	return found, preview.Check(rq, found.documents, found.Publications, found.abandoned)
}

func (p *deletionPreview) addDocument(name string, document []byte) error {
	var meta model.Meta
	err := storage.DecodeFields(document, &meta)
	p.documents = append(p.documents, preview.EditionOf(name, meta))
	return err
}

// dryRun responds with the predicted result of the deletion, or with the error that it would get.
func (d deletion) dryRun(rq web.Request) error {
	pre, err := dryRunPrecondition(rq)
	if err != nil {
		return err
	}
	if pre, err = pre.Resolve(rq, d.prefix, d.name); err != nil {
		return err
	}
	found, err := d.preview(rq)
	if err != nil {
		return err
	}
	if _, err := dryRunCommands(rq, []storage.Command{d.command(pre.Version)}, func(storage.Reader, []storage.Result) error { return nil }); err != nil {
		return pre.TranslateError(err)
	}
	slices.Sort(found.Clusters)
	for _, name := range found.Clusters {
		if info, exists := rq.Node.Clusters.Cluster(name); exists && d.prefix != storage.ClusterPrefix && !plan.Reachable(info.Health) {
			found.Offline = append(found.Offline, name)
		}
	}
	return rq.AnswerValue(&found.DeletionPlan)
}

// commit deletes the document. A request with a preview deletes only the version that was compared with it.
func (d deletion) commit(rq web.Request, id string, pre web.Precondition) (storage.Result, error) {
	if !preview.IsSent(rq) {
		return rq.Apply(d.command(pre.Version), id)
	}
	for attempt := 1; ; attempt++ {
		found, err := d.preview(rq)
		if err != nil {
			return storage.Result{}, err
		}
		command := d.command(cmp.Or(pre.Version, found.version))
		if pkg, is := command.(storage.DeletePackage); is && len(found.Deployments) == 0 {
			pkg.Cascade = false // so the store itself refuses if a first deployment arrives meanwhile
			command = pkg
		}
		res, err := rq.Apply(command, web.UpdateCommandID(id, "delete", found.version))
		if !preview.IsLostRace(err) || pre.Version != 0 || attempt == web.MaxUpdateAttempts {
			return res, err
		}
	}
}

func deletionOfPackage(name string, cascade bool) deletion {
	return deletion{
		prefix: storage.PackagePrefix, name: name,
		command: func(ifMatch uint64) storage.Command {
			return storage.DeletePackage{Name: name, IfMatch: ifMatch, Cascade: cascade}
		},
		look: func(r storage.Reader, found *deletionPreview) error {
			return storage.ByPackage.Scan(r, name, "", func(key string) (bool, error) {
				if len(found.Deployments) < maxNamedDeletions {
					found.Deployments = append(found.Deployments, key)
				} else {
					found.Omitted++
				}
				document, err := r.Get(storage.DeploymentKey(key))
				if err != nil || document == nil {
					return true, err
				}
				return true, cmp.Or(found.addDocument(key, document), found.addParts(r, key))
			})
		},
	}
}

func deletionOfDeployment(key string) deletion {
	return deletion{
		prefix: storage.DeploymentPrefix, name: key,
		command: func(ifMatch uint64) storage.Command { return storage.DeleteDeployment{Key: key, IfMatch: ifMatch} },
		look:    func(r storage.Reader, found *deletionPreview) error { return found.addParts(r, key) },
	}
}

func deletionOfCluster(node *web.Node, name string, force bool) deletion {
	return deletion{
		prefix: storage.ClusterPrefix, name: name,
		command: func(ifMatch uint64) storage.Command {
			return storage.DeleteCluster{Name: name, IfMatch: ifMatch, Force: force}
		},
		look: func(r storage.Reader, found *deletionPreview) (err error) {
			if node.IsClusterConfigured != nil && node.IsClusterConfigured(name) {
				found.Message = "The configuration of this node names the cluster: it comes back unless it is removed there first"
			}
			found.Units, err = storage.CountUnitsOnCluster(r, name)
			if found.Units > 0 {
				found.Clusters, found.abandoned = []string{name}, found.Units
			}
			return err
		},
	}
}

// DryRunDeleteCluster answers with what the deletion of a cluster would do.
func DryRunDeleteCluster(rq web.Request, name string, force bool) error {
	return deletionOfCluster(rq.Node, name, force).dryRun(rq)
}

// DeleteCluster deletes the document of a cluster. id is the command's id.
func DeleteCluster(rq web.Request, name string, force bool, id string, pre web.Precondition) (storage.Result, error) {
	return deletionOfCluster(rq.Node, name, force).commit(rq, id, pre)
}

// addParts adds a deployment's units and publications to what would be deleted.
func (p *deletionPreview) addParts(r storage.Reader, deployment string) error {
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
	published, unread := storage.ReadPublications(r, deployment)
	for _, one := range published.All {
		p.Publications = append(p.Publications, deployment+"/"+one.Name)
	}
	return cmp.Or(err, unread)
}

// noDryRunWith refuses a dry run combined with a parameter that dry runs do not support.
func noDryRunWith(name string) error {
	return model.Errorf(model.CodeInvalid, "dry_run cannot be combined with %s", name)
}
