package bench

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"
)

// Farm is a set of simulated clusters in one child process.
type Farm struct {
	child   *child
	timeout time.Duration
	// crms holds the gRPC address of each cluster of a platform, by name. It is nil for ideal CRMs.
	crms map[string]any
}

// farmName is the prefix of the cluster names.
const farmName = "sim"

// FarmUnit is a unit that one of the clusters holds.
type FarmUnit struct {
	Cluster    string `json:"cluster"`
	ID         string `json:"id"`
	Deployment string `json:"deployment"`
}

// startFarm starts the simulated clusters of o. They run until the end of the experiment.
func (x *experiment) startFarm(ctx context.Context, o OrchestrateOptions) (*Farm, error) {
	x.host.progress("starting %s", countText(o.Clusters, "simulated cluster"))
	readyFile := filepath.Join(x.dir, "farm-ready.json")
	args := append(slices.Clone(x.host.SimVerb),
		"--name", farmName, "--count", strconv.Itoa(o.Clusters), "--listen", "127.0.0.1:0",
		"--time-to-running", o.TimeToRunning.String(), "--log-level", "warn", "--ready-file", readyFile)
	if o.platformSecond > 0 {
		args = append(args, "--as", "platform", "--grpc-listen", "127.0.0.1:0", "--second", o.platformSecond.String())
	}
	c, err := startChild(ctx, childConfig{
		name: "clusters", executable: x.host.Executable, args: args, env: x.host.Env, readyFile: readyFile, logFile: filepath.Join(x.dir, "farm.log"),
	})
	if err != nil {
		return nil, err
	}
	x.atEnd(c.stop)
	f := &Farm{child: c, timeout: x.host.opTimeout()}
	if o.platformSecond > 0 {
		data, err := os.ReadFile(readyFile)
		if err == nil {
			err = json.Unmarshal(data, &f.crms)
		}
		if err != nil {
			return nil, fmt.Errorf("read the addresses of the CRMs: %w", err)
		}
	}
	return f, nil
}

// writeKubeconfigs fills a new folder below dir as crm.secrets_dir, with a kubeconfig for each cluster.
func (f *Farm) writeKubeconfigs(dir string, clusters int) (secrets string, err error) {
	secrets, err = os.MkdirTemp(dir, "secrets-")
	for i := 0; i < clusters && err == nil; i++ {
		name, server := f.cluster(i)
		if err = os.Mkdir(filepath.Join(secrets, name), 0o700); err == nil {
			err = os.WriteFile(filepath.Join(secrets, name, "kubeconfig"), fmt.Appendf(nil,
				`{"apiVersion":"v1","kind":"Config","current-context":"c","clusters":[{"name":"c","cluster":{"server":%q}}],"users":[{"name":"c","user":{}}],`+
					`"contexts":[{"name":"c","context":{"cluster":"c","user":"c","namespace":%q}}]}`, server, name), 0o600)
		}
	}
	return secrets, err
}

// document returns what registers cluster number i.
func (f *Farm) document(i int) []byte {
	name, baseURL := f.cluster(i)
	access := fmt.Sprintf(`"base_url":%q,"protocol":"http"`, baseURL)
	if f.crms != nil {
		access = fmt.Sprintf(`"base_url":"http://%s","protocol":"grpc","kubernetes":{}`, f.crms[name])
	}
	return fmt.Appendf(nil, `{"name":%q,%s,"labels":{"zone":"z%d","region":"r%d"}}`, name, access, i%10, i%3)
}

// cluster returns the name of cluster number i (from 0) and the URL of its CRM, or of its Kubernetes
// on a platform.
func (f *Farm) cluster(i int) (name, baseURL string) {
	name = fmt.Sprintf("%s-%04d", farmName, i+1)
	return name, "http://" + f.addr() + "/c/" + name
}

// units returns the units of all clusters.
func (f *Farm) units(ctx context.Context) (units []FarmUnit, err error) {
	err = f.get(ctx, "/farm/units", &units)
	return units, err
}

// calls returns the number of calls by name.
func (f *Farm) calls(ctx context.Context) (counts map[string]uint64, err error) {
	err = f.get(ctx, "/farm/counts", &counts)
	return counts, err
}

// addr returns the address of the simulator, which is also that of each cluster's Kubernetes.
func (f *Farm) addr() string { return f.child.ready.HTTPAddr }

// get reads a document of the simulator.
func (f *Farm) get(ctx context.Context, path string, into any) error {
	return get(ctx, f.addr(), f.timeout, path, into)
}
