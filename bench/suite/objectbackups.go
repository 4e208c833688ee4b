package suite

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha512"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/bench"
	"github.com/oprc/oprc-pm/model"
)

// objectBackupOptions describes the backups of one class at every site of a fleet.
type objectBackupOptions struct {
	whole bench.OrchestrateOptions
	// each is the number of objects at each site. One site is also backed up with few, and with ten times as many.
	each, few, turns int
}

func suiteObjectBackups() objectBackupOptions {
	o := suitePlatform().whole
	o.Deployments, o.UnitsEach = 1, 1
	return objectBackupOptions{whole: o, each: 1000, few: 10_000, turns: 5}
}

func smokeObjectBackups() objectBackupOptions {
	o := smokeEverywhere().whole
	o.Clusters = 2
	return objectBackupOptions{whole: o, each: 10, few: 20, turns: 1}
}

const (
	backupTime   = "time of a backup, large over small"
	backupMemory = "memory during a backup, large over small"
	backupDelay  = "time to RUNNING, during backups over at rest"
)

// Validate implements bench.Experiment.
func (o objectBackupOptions) Validate() error { return o.whole.Validate() }

// Describe implements bench.Experiment.
func (o objectBackupOptions) Describe() bench.Run { return o.whole.Describe("backups", o.turns) }

// Measure implements bench.Experiment.
func (o objectBackupOptions) Measure(ctx context.Context, x *bench.Trial) error {
	// The memory of a fleet would hide that of a backup, so the sizes are compared with one site.
	if err := o.withSites(ctx, x, 1, o.compareSizes); err != nil {
		return err
	}
	return o.withSites(ctx, x, o.whole.Clusters, o.deployBeside)
}

// withSites measures with a new node, whose class runs at every site.
func (o objectBackupOptions) withSites(ctx context.Context, x *bench.Trial, sites int, measure func(context.Context, *testbed, *bench.Connection) ([]bench.Figure, error)) error {
	_, err := x.Host.Conduct(bench.Run{Name: x.Run.Name}, func(turn *bench.Trial) error {
		fleet := o.whole
		fleet.Clusters = sites
		turn.Host.Env = append(slices.Clone(turn.Host.Env), "OPRC_BACKUP_DIRECTORY="+filepath.Join(turn.Dir, "backups"))
		b, err := startTestbed(ctx, turn, fleet)
		if err != nil {
			return err
		}
		c := bench.NewConnection(b.Addr(), fleet.Limit)
		defer c.Close()
		if err := bench.InOrder(ctx, b.RegisterClusters, b.runShops); err != nil {
			return err
		}
		figures, err := measure(ctx, b, c)
		for _, f := range figures {
			x.AddFigure(f)
		}
		return err
	})
	return err
}

// fillSite imports objects of about 250 bytes.
func (b *testbed) fillSite(ctx context.Context, c *bench.Connection, site, count int) (err error) {
	name, _ := b.Farm.Cluster(site)
	for from := 0; from < count && err == nil; from += model.MaxObjectsPerRequest {
		var lines []byte
		for i := from; i < min(count, from+model.MaxObjectsPerRequest); i++ {
			lines = fmt.Appendf(lines, `{"id":"o%07d","entries":{"a":"%x","b":"%0100d"}}`+"\n", i, sha512.Sum512([]byte(strconv.Itoa(i))), i)
		}
		_, err = c.Call(ctx, fasthttp.MethodPost, firstShopPath+"/import?cluster="+name, lines)
	}
	return err
}

func (o objectBackupOptions) compareSizes(ctx context.Context, b *testbed, c *bench.Connection) ([]bench.Figure, error) {
	var seconds, memory [2][]float64
	name, _ := b.Farm.Cluster(0)
	for i, count := range []int{o.few, 10 * o.few} {
		if err := b.fillSite(ctx, c, 0, count); err != nil {
			return nil, err
		}
		for range o.turns {
			peak, err := bench.PeakMemory(ctx, b.Local.Processes(), func() error {
				defer c.Close() // the node closes the connection after a backup
				began := time.Now()
				answer, err := c.Call(ctx, fasthttp.MethodPost, firstShopPath+"/backups?cluster="+name, nil)
				if seconds[i] = append(seconds[i], time.Since(began).Seconds()); err == nil && !bytes.Contains(answer, fmt.Appendf(nil, `{"objects":%d,"backup":`, count)) {
					err = bench.Wrongf("POST backups", "the backup lacks objects: %s", answer)
				}
				return err
			})
			if memory[i] = append(memory[i], peak); err != nil {
				return nil, err
			}
		}
	}
	return []bench.Figure{secondOverFirst(backupTime, seconds, "s"), secondOverFirst(backupMemory, memory, "MiB")}, nil
}

// deployBeside times new deployments at rest, and then as long as the sites get their first backup.
func (o objectBackupOptions) deployBeside(ctx context.Context, b *testbed, c *bench.Connection) ([]bench.Figure, error) {
	sites := b.Options.Clusters
	var seconds [2][]float64
	var err error
	for site := 0; site < sites && err == nil; site++ {
		err = b.fillSite(ctx, c, site, o.each)
	}
	deploy := func(into *[]float64) error {
		n, began := len(seconds[0])+len(seconds[1]), time.Now()
		name, _ := b.Farm.Cluster(n % sites)
		key := "new-" + strconv.Itoa(n)
		file := persistentPackage(key, []string{key}, 1, `"target_envs":["`+name+`"]`)
		if _, err := c.Call(ctx, fasthttp.MethodPost, "/api/v1/apply", file); err != nil {
			return err
		}
		defer func() { *into = append(*into, time.Since(began).Seconds()) }()
		return b.Until(ctx, "a new deployment runs", 10*time.Millisecond, func(c *bench.Connection) (bool, string, error) {
			var d model.Deployment
			err := c.GetJSON(ctx, bench.DeploymentsPath+"/"+key, &d)
			return d.Condition == model.DeploymentRunning, string(d.Condition), err
		})
	}
	for err == nil && len(seconds[0]) < o.turns {
		err = deploy(&seconds[0])
	}
	if err == nil {
		err = b.applyBackups(ctx, 1, "")
	}
	began := time.Now()
	if err == nil {
		err = b.Until(ctx, "all sites are backed up", time.Millisecond, func(*bench.Connection) (bool, string, error) {
			var d model.Deployment
			err := cmp.Or(deploy(&seconds[1]), c.GetJSON(ctx, firstShopPath, &d))
			return d.BackupStatus.Objects == sites*o.each, d.BackedUp().Message, err
		})
	}
	if err != nil {
		return nil, err
	}
	return []bench.Figure{secondOverFirst(backupDelay, seconds, "s"), {Name: "first backup of all sites", Value: time.Since(began).Seconds(), Unit: "s"}}, nil
}

// secondOverFirst returns the ratio of two medians.
func secondOverFirst(name string, samples [2][]float64, unit string) bench.Figure {
	var middle [2]float64
	for i, values := range samples {
		middle[i] = slices.Sorted(slices.Values(values))[len(values)/2]
	}
	return bench.Figure{Name: name, Value: middle[1] / middle[0], Unit: "×", Note: fmt.Sprintf("%.2f against %.2f %s", middle[1], middle[0], unit)}
}
