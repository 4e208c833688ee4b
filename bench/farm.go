package bench

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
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
	// CRMs holds the gRPC address of each cluster of a platform, by name. It is nil for ideal CRMs.
	CRMs map[string]any
}

// farmName is the prefix of the cluster names.
const farmName = "sim"

// FarmUnit is a unit that one of the clusters holds.
type FarmUnit struct {
	Cluster    string `json:"cluster"`
	ID         string `json:"id"`
	Deployment string `json:"deployment"`
}

// startFarm starts the simulated clusters of o on loopback. They run until the end of the trial.
func (x *Trial) startFarm(ctx context.Context, o OrchestrateOptions) (*Farm, error) {
	return x.startFarmAt(ctx, o, "127.0.0.1")
}

// startFarmAt is startFarm with an address of this machine at which the clusters listen.
func (x *Trial) startFarmAt(ctx context.Context, o OrchestrateOptions, host string) (*Farm, error) {
	x.Host.Logf("starting %s", CountText(o.Clusters, "simulated cluster"))
	readyFile := filepath.Join(x.Dir, "farm-ready.json")
	args := append(slices.Clone(x.Host.SimVerb),
		"--name", farmName, "--count", strconv.Itoa(o.Clusters), "--listen", net.JoinHostPort(host, "0"),
		"--time-to-running", o.TimeToRunning.String(), "--log-level", "warn", "--ready-file", readyFile)
	if o.PlatformSecond > 0 {
		args = append(args, "--as", "platform", "--grpc-listen", "127.0.0.1:0", "--second", o.PlatformSecond.String())
	}
	c, err := startChild(ctx, childConfig{
		name: "clusters", executable: x.Host.Executable, args: args, env: x.Host.Env, readyFile: readyFile, logFile: filepath.Join(x.Dir, "farm.log"),
	})
	if err != nil {
		return nil, err
	}
	x.AtEnd(c.stop)
	f := &Farm{child: c, timeout: x.Host.Timeout()}
	if o.PlatformSecond > 0 {
		data, err := os.ReadFile(readyFile)
		if err == nil {
			err = json.Unmarshal(data, &f.CRMs)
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
		name, server := f.Cluster(i)
		if err = os.Mkdir(filepath.Join(secrets, name), 0o700); err == nil {
			err = os.WriteFile(filepath.Join(secrets, name, "kubeconfig"), fmt.Appendf(nil,
				`{"apiVersion":"v1","kind":"Config","current-context":"c","clusters":[{"name":"c","cluster":{"server":%q}}],"users":[{"name":"c","user":{}}],`+
					`"contexts":[{"name":"c","context":{"cluster":"c","user":"c","namespace":%q}}]}`, server, name), 0o600)
		}
	}
	return secrets, err
}

// Document returns what registers cluster number i.
func (f *Farm) Document(i int) []byte {
	name, baseURL := f.Cluster(i)
	access := fmt.Sprintf(`"base_url":%q,"protocol":"http"`, baseURL)
	if f.CRMs != nil {
		access = fmt.Sprintf(`"base_url":"http://%s","protocol":"grpc","kubernetes":{}`, f.CRMs[name])
	}
	return fmt.Appendf(nil, `{"name":%q,%s,"labels":{"zone":"z%d","region":"r%d"}}`, name, access, i%10, i%3)
}

// Cluster returns the name of cluster number i (from 0) and the URL of its CRM, or of its Kubernetes
// on a platform.
func (f *Farm) Cluster(i int) (name, baseURL string) {
	name = fmt.Sprintf("%s-%04d", farmName, i+1)
	return name, "http://" + f.Addr() + "/c/" + name
}

// Units returns the units of all clusters.
func (f *Farm) Units(ctx context.Context) (units []FarmUnit, err error) {
	err = f.Get(ctx, "/farm/units", &units)
	return units, err
}

// Calls returns the number of calls by name.
func (f *Farm) Calls(ctx context.Context) (counts map[string]uint64, err error) {
	err = f.Get(ctx, "/farm/counts", &counts)
	return counts, err
}

// Addr returns the address of the simulator, which is also that of each cluster's Kubernetes.
func (f *Farm) Addr() string { return f.child.ready.HTTPAddr }

// Get reads a document of the simulator.
func (f *Farm) Get(ctx context.Context, path string, into any) error {
	return Get(ctx, f.Addr(), f.timeout, path, into)
}
