package bench

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/model"
)

// shopsRelease is what one release took. cpu and peak (in MiB) are those of the node, and mean nothing if it was
// killed. The times are in seconds.
type shopsRelease struct {
	seconds, firstSite, cpu, peak, faults float64
}

// releaseToShops starts a fleet, and measures its first release. prepare may be nil. It is called before the
// release, and its result once the first site runs.
func (x *experiment) releaseToShops(ctx context.Context, o OrchestrateOptions, agents bool, prepare func(*orchestration) (func() error, error)) (r shopsRelease, _ error) {
	_, err := x.host.conduct(Run{Name: x.run.Name}, func(turn *experiment) error {
		b, err := turn.openShops(ctx, o, agents)
		meanwhile := func() error { return nil }
		if err == nil && prepare != nil {
			meanwhile, err = prepare(b)
		}
		if err != nil {
			return err
		}
		began := time.Now()
		r.peak, err = peakMemory(ctx, b.local.Processes(), func() (err error) {
			r.cpu, err = b.cpuDuring(func() error {
				if err := inOrder(ctx, b.applyShops(1, `{}`), b.awaitFirstShop); err != nil {
					return err
				}
				r.firstSite = time.Since(began).Seconds()
				if err := meanwhile(); err != nil {
					return err
				}
				return b.awaitShops(ctx, 1, o.Clusters)
			})
			return err
		})
		if r.seconds = time.Since(began).Seconds(); err != nil {
			return err
		}
		x.host.progress("%s: %d sites run after %.1f s, with %.1f s of the leader's", x.run.Name, o.Clusters, r.seconds, r.cpu)
		r.faults, err = b.countEvents(ctx, "RolloutFailed", "ClusterUnhealthy")
		return err
	})
	return r, err
}

// openShops starts a node and its sites.
func (x *experiment) openShops(ctx context.Context, o OrchestrateOptions, agents bool) (*orchestration, error) {
	b, err := x.startOrchestration(ctx, o)
	switch {
	case err != nil:
		return nil, err
	case agents:
		return b, b.startAgents(ctx)
	}
	return b, b.registerClusters(ctx)
}

const firstShopPath = deploymentsPath + "/shop-0"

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

// post sends a request to the first node.
func (b *orchestration) post(ctx context.Context, path string, body []byte) error {
	_, err := send(ctx, b.addr(), b.host.opTimeout(), fasthttp.MethodPost, path, body)
	return err
}

const applyPath = "/api/v1/apply"

// applyShops returns a step that gives all classes of the shops an image, in one request. They get no default backups,
// because the experiments that time the first backup must decide when it begins.
func (b *orchestration) applyShops(imageTag int, rollout string) func(context.Context) error {
	keys := make([]string, b.options.Deployments)
	for i := range keys {
		keys[i] = shopClass(i)
	}
	return func(ctx context.Context) error {
		return b.post(ctx, applyPath, persistentPackage("shops", keys, imageTag, `"placement":{"everywhere":true},"backup":{"enabled":false},"rollout":`+rollout))
	}
}

// awaitFirstShop watches the site that comes first by name.
func (b *orchestration) awaitFirstShop(ctx context.Context) error {
	name, _ := b.farm.cluster(0)
	return b.until(ctx, "the first site runs", 250*time.Millisecond, func(c *connection) (bool, string, error) {
		var units []model.UnitStatus
		err := c.getJSON(ctx, clustersPath+"/"+name+"/units", &units)
		units = slices.DeleteFunc(units, func(u model.UnitStatus) bool { return u.Phase != model.UnitRunning })
		return len(units) == b.options.Deployments, countText(len(units), "unit"), err
	})
}

// awaitShops waits until so many sites run a revision of all classes.
func (b *orchestration) awaitShops(ctx context.Context, revision uint64, sites int) error {
	for i := range b.options.Deployments {
		err := b.until(ctx, shopClass(i)+" runs at its sites", 250*time.Millisecond, func(c *connection) (bool, string, error) {
			var d model.Deployment
			if err := c.getJSON(ctx, deploymentsPath+"/"+shopClass(i), &d); err != nil || d.Sites() == nil {
				return false, "", err
			}
			if d.Revision > revision {
				return false, "", wrongf("deployment "+d.Key, "it was rolled back")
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
func (b *orchestration) runShops(ctx context.Context) error {
	if err := b.applyShops(1, `{}`)(ctx); err != nil {
		return err
	}
	return b.awaitShops(ctx, 1, b.options.Clusters)
}

// applyBackups gives the first class of the shops an image and backups. more holds further members of "backup", each
// after a comma.
func (b *orchestration) applyBackups(ctx context.Context, imageTag int, more string) error {
	fields := `"placement":{"everywhere":true},"rollout":{},"backup":{"interval":"24h"` + more + `}`
	return b.post(ctx, applyPath, persistentPackage("shops", []string{shopClass(0)}, imageTag, fields))
}

// awaitBackups waits until the first class of the shops has as many backups of the wanted kind as there are sites.
func (b *orchestration) awaitBackups(ctx context.Context, what string, every time.Duration, isWanted func(model.ObjectBackup) bool) error {
	return b.until(ctx, what, every, func(c *connection) (bool, string, error) {
		var all []model.ObjectBackup
		err := c.getJSON(ctx, firstShopPath+"/backups", &all)
		done := len(slices.DeleteFunc(all, func(backup model.ObjectBackup) bool { return !isWanted(backup) }))
		return done >= b.options.Clusters, countText(done, "site"), err
	})
}

// countEvents returns the number of recorded events with one of the reasons. It prints the first few of each
// reason, because the node is gone when the report is read.
func (b *orchestration) countEvents(ctx context.Context, reasons ...string) (count float64, _ error) {
	for _, reason := range reasons {
		var events []model.Event
		if err := get(ctx, b.addr(), b.host.opTimeout(), "/api/v1/events?limit=1000&reason="+reason, &events); err != nil {
			return 0, err
		}
		count += float64(len(events))
		for _, e := range events[:min(len(events), 5)] {
			b.host.progress("%s %s %s/%s: %s", e.At.Format(time.TimeOnly), e.Reason, e.Kind, e.Name, e.Message)
		}
	}
	return count, nil
}
