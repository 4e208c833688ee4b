package catalogue

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// GetVersion answers GET /api/v1/packages/{name}/versions/{version}.
func GetVersion(rq web.Request, pkg string) error {
	version, err := rq.PathParam("version")
	view, badView := rq.QueryView(web.ViewFull, web.ViewYAML)
	if err := cmp.Or(err, badView); err != nil {
		return err
	}
	var document []byte
	if err := rq.Read(func(r storage.Reader) error {
		found, err := r.Get(storage.VersionKey(pkg, version))
		document = bytes.Clone(found)
		return err
	}); err != nil {
		return err
	}
	if document == nil {
		return model.Errorf(model.CodeNotFound, "version %q of package %q does not exist", version, pkg)
	}
	if view == web.ViewYAML {
		return answerAsYAML(rq, pkg, document)
	}
	return rq.AnswerJSON(fasthttp.StatusOK, append(document, '\n'))
}

// ListVersions answers GET /api/v1/packages/{name}/versions, with the newest version first.
func ListVersions(rq web.Request, pkg string) error {
	var all []model.VersionStatus
	err := rq.Read(func(r storage.Reader) (err error) {
		all, err = readVersions(rq.Node, r, pkg)
		return err
	})
	return rq.AnswerResult(all, err)
}

func readVersions(node *web.Node, r storage.Reader, pkg string) ([]model.VersionStatus, error) {
	latest, err := web.StoredDocuments{Reader: r}.GetPackage(context.Background(), pkg)
	if err != nil {
		return nil, web.PackageMissing(pkg, err)
	}
	uses := versionUses{node: node, pinnedBy: map[string][]string{}, rolledBackIn: map[string][]string{}, clusters: map[string]map[string]*clusterUse{}}
	if err := storage.ByPackage.Scan(r, pkg, "", func(key string) (bool, error) { return true, uses.add(r, key) }); err != nil {
		return nil, err
	}
	stored, err := storage.ListVersions(r, pkg)
	all, digest := make([]model.VersionStatus, len(stored)), latest.ContentDigest()
	for i, v := range stored {
		all[i] = model.VersionStatus{
			Version: v.Name, Digest: storage.DigestOfVersion(v.Document), CreatedAt: v.CreatedAt,
			PinnedBy: append([]string{}, uses.pinnedBy[v.Name]...), RolledBackIn: append([]string{}, uses.rolledBackIn[v.Name]...), RunsIn: uses.spans(v.Name),
		}
		all[i].Latest = v.Name == latest.VersionName() && all[i].Digest == digest
		if err := storage.DecodeFields(v.Document, &all[i].ChangedBy); err != nil {
			return nil, fmt.Errorf("read version %s of package %s: %w", v.Name, pkg, err)
		}
	}
	return all, err
}

// versionUses collects how the deployments of a package use its versions.
type versionUses struct {
	node *web.Node
	// pinnedBy and rolledBackIn hold the keys of deployments, by version.
	pinnedBy, rolledBackIn map[string][]string
	// clusters holds the clusters with units, by environment and name.
	clusters map[string]map[string]*clusterUse
}

type clusterUse struct {
	// versions are those that some unit runs. lacking are the pins that some unit has yet to get. A class that a release
	// leaves unchanged runs the new version at once, so the cluster counts for it only when the other classes have it too.
	versions, lacking []string
	isOffline         bool
}

func (u *versionUses) add(r storage.Reader, key string) error {
	d, err := web.ExistingDeployment(r, key)
	if err != nil {
		return err
	}
	if d.Pin() != "" && d.DeletionRequestedAt == nil {
		u.pinnedBy[d.Pin()] = append(u.pinnedBy[d.Pin()], key)
	}
	revisions, err := storage.DecodeRevisions(r, key)
	if err != nil {
		return err
	}
	for _, revision := range revisions {
		if version := revision.PackageVersion; rollout.History(revisions).Rejects(revision.Revision) && !slices.Contains(u.rolledBackIn[version], key) {
			u.rolledBackIn[version] = append(u.rolledBackIn[version], key)
		}
	}
	units, err := storage.DecodeUnits(r, key)
	for i := range units {
		use := u.cluster(&d, units[i].Cluster)
		if units[i].Phase != model.UnitDeleting && (units[i].PackageVersion != d.Pin() || !units[i].RunsVersion()) {
			use.lacking = append(use.lacking, d.Pin())
		}
		switch unit := &units[i]; {
		case unit.RunsVersion():
			use.versions = append(use.versions, unit.PackageVersion)
		case unit.Runs != "": // the change has not reached the cluster yet
			use.versions = append(use.versions, rollout.OriginOf(rollout.History(revisions).Find(unit.OldRevision)).Version)
		}
	}
	return err
}

// cluster returns the entry of a cluster, under the environment by which a deployment targets it.
func (u *versionUses) cluster(d *model.Deployment, name string) *clusterUse {
	info, exists := u.node.Clusters.Cluster(name)
	environment := name
	if len(info.Environments) > 0 {
		environment = info.Environments[max(0, slices.IndexFunc(info.Environments, func(env string) bool { return slices.Contains(d.TargetEnvs, env) }))]
	}
	if u.clusters[environment] == nil {
		u.clusters[environment] = map[string]*clusterUse{}
	}
	u.clusters[environment][name] = cmp.Or(u.clusters[environment][name], &clusterUse{isOffline: !exists || !plan.Reachable(info.Health)})
	return u.clusters[environment][name]
}

func (u *versionUses) spans(version string) []model.VersionSpan {
	spans := []model.VersionSpan{}
	for _, environment := range slices.Sorted(maps.Keys(u.clusters)) {
		span := model.VersionSpan{Environment: environment, Total: len(u.clusters[environment])}
		for _, use := range u.clusters[environment] {
			if slices.Contains(use.versions, version) && !slices.Contains(use.lacking, version) {
				span.Clusters++
				if use.isOffline {
					span.Offline++
				}
			}
		}
		if span.Clusters > 0 {
			spans = append(spans, span)
		}
	}
	return spans
}
