package catalogue

import (
	"cmp"
	jsonv1 "encoding/json"
	"encoding/json/v2"
	"fmt"
	"slices"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// The platform's legacy package manager stores derived values in a deployment besides the desired state, and its
// clients display them: the deployment's functions, clusters and data grid settings. With Config.Legacy, a request
// without ?view= gets deployments with these values filled in. They are never stored, because as desired state they
// would pin the deployment to its current clusters.

// wantsDerivedValues reports whether the response must include the derived values that clients of the legacy package
// manager expect in a deployment.
func wantsDerivedValues(rq web.Request) bool {
	if !rq.Node.Config.Legacy {
		return false
	}
	_, given, err := rq.Query("view")
	return err == nil && !given
}

// answerWithDerivedValues responds with one deployment, including the derived values that legacy clients expect.
func answerWithDerivedValues(rq web.Request, key string) error {
	var body []byte
	var version uint64
	err := rq.Read(func(r storage.Reader) error {
		d, found, err := web.ReadDeployment(r, key)
		if err != nil || !found {
			body = nil
			return err
		}
		version = d.ResourceVersion
		body, err = encodeWithDerivedValues(r, &d)
		return err
	})
	switch {
	case err != nil:
		return err
	case body == nil:
		return web.DeploymentMissing(key)
	}
	rq.SetETag(version)
	return rq.AnswerJSON(fasthttp.StatusOK, append(body, '\n'))
}

// scanWithDerivedValues returns a scan of deployments that adds the derived values that legacy clients expect. A filter
// on an environment selects the deployments that run there, whether or not they name it.
func scanWithDerivedValues(q storage.DeploymentQuery) func(storage.Reader, string, storage.Visit) error {
	env := q.Environment
	q.Environment = ""
	return func(r storage.Reader, from string, visit storage.Visit) error {
		return storage.ListDeployments(r, q, from, func(key string, doc []byte) (bool, error) {
			d, err := model.ParseDeployment(doc)
			if err != nil {
				return false, fmt.Errorf("decode deployment %q: %w", key, err)
			}
			if env != "" && !slices.Contains(targetsOf(&d), env) {
				return true, nil
			}
			body, err := encodeWithDerivedValues(r, &d)
			if err != nil {
				return false, err
			}
			return visit(key, body)
		})
	}
}

// encodeWithDerivedValues fills in a deployment's condition, targets, functions and data grid settings for legacy
// clients, and encodes it.
func encodeWithDerivedValues(r storage.Reader, d *model.Deployment) ([]byte, error) {
	d.Condition = cmp.Or(d.Condition, model.DeploymentPending)
	d.TargetEnvs = targetsOf(d)
	if len(d.Functions) == 0 {
		var err error
		if d.Functions, err = functionsOf(r, d); err != nil {
			return nil, err
		}
	}
	fillGrid(d)
	body, err := json.Marshal(d, json.Deterministic(true), jsonv1.OmitEmptyWithLegacySemantics(true))
	if err != nil {
		return nil, fmt.Errorf("encode deployment %q: %w", d.Key, err)
	}
	return body, nil
}

// targetsOf returns a deployment's targets or, if it has none, where it runs.
func targetsOf(d *model.Deployment) []string {
	if len(d.TargetEnvs) > 0 {
		return d.TargetEnvs
	}
	var placed []string
	for _, place := range d.PlacedOn {
		placed = append(placed, place.Cluster)
	}
	if placed == nil && d.Status != nil {
		return d.Status.SelectedEnvs
	}
	return placed
}

// functionsOf returns the functions of the newest revision, or the package's functions if there is
// no revision yet.
func functionsOf(r storage.Reader, d *model.Deployment) ([]model.FunctionDeploymentSpec, error) {
	revision, found, err := storage.DecodeRevision(r, d.Key, d.Revision)
	if err != nil || found && len(revision.Deployment.Functions) > 0 {
		return revision.Deployment.Functions, err
	}
	p, err := storage.DecodePackageFor(r, d)
	if p == nil {
		return nil, err
	}
	return p.FunctionsOf(d.ClassKey), nil
}

// fillGrid fills in the data grid settings that the deployment leaves unset.
func fillGrid(d *model.Deployment) {
	if d.ODGM == nil {
		d.ODGM = &model.ODGMDataSpec{}
	}
	grid := d.ODGM
	if len(grid.Collections) == 0 {
		grid.Collections = []string{d.PackageName + "." + d.ClassKey}
	}
	if grid.Log == nil {
		grid.Log = new("info")
	}
	if places := uint32(len(d.TargetEnvs)); grid.ReplicaCount == nil && places > 0 { //nolint:gosec // as many as there are clusters
		grid.ReplicaCount = &places
	}
	if len(grid.EnvNodeIDs) > 0 {
		return
	}
	for _, place := range d.PlacedOn {
		if len(place.NodeIDs) == 0 {
			continue
		}
		if grid.EnvNodeIDs == nil {
			grid.EnvNodeIDs = map[string][]uint64{}
		}
		grid.EnvNodeIDs[place.Cluster] = place.NodeIDs
	}
}
