package suite

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/bench"
	"github.com/oprc/oprc-pm/model"
)

// shopsRelease is what one release took. cpu and peak (in MiB) are those of the node, and mean nothing if it was
// killed. The times are in seconds.
type shopsRelease struct {
	seconds, firstSite, cpu, peak, faults float64
}

// releaseToShops starts a fleet, and measures its first release. The processor time includes the time aftermath after
// all sites run. prepare may be nil. It is called before the release, and its result once the first site runs.
func releaseToShops(ctx context.Context, x *bench.Trial, o bench.OrchestrateOptions, agents bool, aftermath time.Duration, prepare func(*testbed) (func() error, error)) (r shopsRelease, _ error) {
	_, err := x.Host.Conduct(bench.Run{Name: x.Run.Name}, func(turn *bench.Trial) error {
		b, err := openShops(ctx, turn, o, agents)
		meanwhile := func() error { return nil }
		if err == nil && prepare != nil {
			meanwhile, err = prepare(b)
		}
		if err != nil {
			return err
		}
		began := time.Now()
		r.peak, err = bench.PeakMemory(ctx, b.Local.Processes(), func() (err error) {
			r.cpu, err = b.cpuDuring(func() error {
				if err := bench.InOrder(ctx, b.applyShops(1, `{}`), b.awaitFirstShop); err != nil {
					return err
				}
				r.firstSite = time.Since(began).Seconds()
				if err := meanwhile(); err != nil {
					return err
				}
				if err := b.awaitShops(ctx, 1, o.Clusters); err != nil {
					return err
				}
				r.seconds = time.Since(began).Seconds()
				return bench.Pause(ctx, aftermath)
			})
			return err
		})
		if err != nil {
			return err
		}
		x.Host.Logf("%s: %d sites run after %.1f s, with %.1f s of the leader's", x.Run.Name, o.Clusters, r.seconds, r.cpu)
		r.faults, err = b.countEvents(ctx, "RolloutFailed", "ClusterUnhealthy")
		return err
	})
	return r, err
}

// openShops starts a node and its sites.
func openShops(ctx context.Context, x *bench.Trial, o bench.OrchestrateOptions, agents bool) (*testbed, error) {
	b, err := startTestbed(ctx, x, o)
	switch {
	case err != nil:
		return nil, err
	case agents:
		return b, b.startAgents(ctx)
	}
	return b, b.RegisterClusters(ctx)
}

const firstShopPath = bench.DeploymentsPath + "/shop-0"

func shopClass(i int) string { return fmt.Sprintf("shop-%d", i) }

// persistentPackage returns a package with a persistent class and a deployment for each key. settings are
// further members of those deployments.
func persistentPackage(name string, keys []string, imageTag int, settings string) []byte {
	var classes, functions, deployments []string
	for i, key := range keys {
		classes = append(classes, fmt.Sprintf(`{"key":"C%d","state_spec":{"persistent":true},"function_bindings":[{"name":"add","function_key":"C%[1]d.add"}]}`, i))
		functions = append(functions, fmt.Sprintf(`{"key":"C%d.add","provision_config":{"container_image":"registry.example/till:%d"}}`, i, imageTag))
		deployments = append(deployments, fmt.Sprintf(`{"key":%q,"class_key":"C%d",%s}`, key, i, settings))
	}
	return fmt.Appendf(nil, `{"name":%q,"classes":[%s],"functions":[%s],"deployments":[%s]}`,
		name, strings.Join(classes, ","), strings.Join(functions, ","), strings.Join(deployments, ","))
}

// post sends a request to the first node. It waits as long as for a release, because the node may get only a part of
// a processor.
func (b *testbed) post(ctx context.Context, path string, body []byte) error {
	_, err := bench.Send(ctx, b.Addr(), b.Options.Limit, fasthttp.MethodPost, path, body)
	return err
}

const applyPath = "/api/v1/apply"

// applyShops returns a step that gives all classes of the shops an image, in one request. They get no default backups,
// because the experiments that time the first backup must decide when it begins.
func (b *testbed) applyShops(imageTag int, rollout string) func(context.Context) error {
	keys := make([]string, b.Options.Deployments)
	for i := range keys {
		keys[i] = shopClass(i)
	}
	return func(ctx context.Context) error {
		return b.post(ctx, applyPath, persistentPackage("shops", keys, imageTag, `"placement":{"everywhere":true},"backup":{"enabled":false},"rollout":`+rollout))
	}
}

// awaitFirstShop watches the site that comes first by name.
func (b *testbed) awaitFirstShop(ctx context.Context) error {
	name, _ := b.Farm.Cluster(0)
	return b.Until(ctx, "the first site runs", 250*time.Millisecond, func(c *bench.Connection) (bool, string, error) {
		var units []model.UnitStatus
		err := c.GetJSON(ctx, bench.ClustersPath+"/"+name+"/units", &units)
		units = slices.DeleteFunc(units, func(u model.UnitStatus) bool { return u.Phase != model.UnitRunning })
		return len(units) == b.Options.Deployments, bench.CountText(len(units), "unit"), err
	})
}

// awaitShops waits until so many sites run a revision of all classes.
func (b *testbed) awaitShops(ctx context.Context, revision uint64, sites int) error {
	for i := range b.Options.Deployments {
		err := b.Until(ctx, shopClass(i)+" runs at its sites", 250*time.Millisecond, func(c *bench.Connection) (bool, string, error) {
			var d model.Deployment
			if err := c.GetJSON(ctx, bench.DeploymentsPath+"/"+shopClass(i), &d); err != nil || d.Sites() == nil {
				return false, "", err
			}
			if d.Revision > revision {
				return false, "", bench.Wrongf("deployment "+d.Key, "it was rolled back")
			}
			return d.Revision == revision && d.Condition == model.DeploymentRunning && int(d.Sites().Running) >= sites, d.Sites().String(), nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// runShops makes the first release, and waits until it runs at every site.
func (b *testbed) runShops(ctx context.Context) error {
	if err := b.applyShops(1, `{}`)(ctx); err != nil {
		return err
	}
	return b.awaitShops(ctx, 1, b.Options.Clusters)
}

// applyBackups gives the first class of the shops an image and backups. more holds further members of "backup", each
// after a comma.
func (b *testbed) applyBackups(ctx context.Context, imageTag int, more string) error {
	fields := `"placement":{"everywhere":true},"rollout":{},"backup":{"interval":"24h"` + more + `}`
	return b.post(ctx, applyPath, persistentPackage("shops", []string{shopClass(0)}, imageTag, fields))
}

// awaitBackups waits until the first class of the shops has as many backups of the wanted kind as there are sites.
func (b *testbed) awaitBackups(ctx context.Context, what string, every time.Duration, isWanted func(model.ObjectBackup) bool) error {
	return b.Until(ctx, what, every, func(c *bench.Connection) (bool, string, error) {
		var all []model.ObjectBackup
		err := c.GetJSON(ctx, firstShopPath+"/backups", &all)
		done := len(slices.DeleteFunc(all, func(backup model.ObjectBackup) bool { return !isWanted(backup) }))
		return done >= b.Options.Clusters, bench.CountText(done, "site"), err
	})
}

// countEvents returns the number of recorded events with one of the reasons. It prints the first few of each
// reason, because the node is gone when the report is read.
func (b *testbed) countEvents(ctx context.Context, reasons ...string) (count float64, _ error) {
	for _, reason := range reasons {
		var events []model.Event
		if err := bench.Get(ctx, b.Addr(), b.Host.Timeout(), "/api/v1/events?limit=1000&reason="+reason, &events); err != nil {
			return 0, err
		}
		count += float64(len(events))
		for _, e := range events[:min(len(events), 5)] {
			b.Host.Logf("%s %s %s/%s: %s", e.At.Format(time.TimeOnly), e.Reason, e.Kind, e.Name, e.Message)
		}
	}
	return count, nil
}
