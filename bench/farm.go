package bench

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"time"
)

// Farm is a set of simulated clusters in one child process.
type Farm struct{ child *child }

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
	c, err := startChild(ctx, childConfig{
		name: "clusters", executable: x.host.Executable, args: args, env: x.host.Env, readyFile: readyFile, logFile: filepath.Join(x.dir, "farm.log"),
	})
	if err != nil {
		return nil, err
	}
	x.atEnd(c.stop)
	return &Farm{child: c}, nil
}

// cluster returns the name of cluster number i (from 0) and the URL of its CRM.
func (f *Farm) cluster(i int) (name, baseURL string) {
	name = fmt.Sprintf("%s-%04d", farmName, i+1)
	return name, "http://" + f.child.ready.HTTPAddr + "/c/" + name
}

// units returns the units of all clusters.
func (f *Farm) units(ctx context.Context, timeout time.Duration) (units []FarmUnit, err error) {
	err = get(ctx, f.child.ready.HTTPAddr, timeout, "/farm/units", &units)
	return units, err
}

// calls returns the number of calls by name.
func (f *Farm) calls(ctx context.Context, timeout time.Duration) (counts map[string]uint64, err error) {
	err = get(ctx, f.child.ready.HTTPAddr, timeout, "/farm/counts", &counts)
	return counts, err
}
