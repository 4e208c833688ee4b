package bench

import (
	"context"
	"fmt"
	"path/filepath"
	"strconv"
	"time"
)

// Farm is a set of simulated clusters in one child process.
type Farm struct {
	child    *child
	clusters int
}

// farmName is the prefix of the cluster names.
const farmName = "sim"

// FarmUnit is a unit that one of the clusters holds.
type FarmUnit struct {
	Cluster    string `json:"cluster"`
	ID         string `json:"id"`
	Deployment string `json:"deployment"`
}

// StartFarm starts simulated clusters in which a unit is running timeToRunning after it is
// accepted. args select the executable's subcommand for simulated clusters; dir is for its files.
func StartFarm(ctx context.Context, executable string, args, env []string, dir string, clusters int, timeToRunning time.Duration) (*Farm, error) {
	readyFile := filepath.Join(dir, "farm-ready.json")
	args = append(args[:len(args):len(args)],
		"--name", farmName, "--count", strconv.Itoa(clusters), "--listen", "127.0.0.1:0",
		"--time-to-running", timeToRunning.String(), "--log-level", "warn", "--ready-file", readyFile)
	c, err := startChild(ctx, childConfig{
		name: "clusters", executable: executable, args: args, env: env, readyFile: readyFile, logFile: filepath.Join(dir, "farm.log"),
	})
	if err != nil {
		return nil, err
	}
	return &Farm{child: c, clusters: clusters}, nil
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

// Close stops the clusters. It may be called more than once.
func (f *Farm) Close() error { return f.child.stop() }
