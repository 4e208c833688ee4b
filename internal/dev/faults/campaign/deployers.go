//go:build linux

package campaign

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
)

// deploymentsPerClient is the number of deployments that each client manages.
const deploymentsPerClient = 8

// deployer creates, changes and deletes its own deployments, and retries each write until it is
// acknowledged. It therefore knows which deployments must exist.
type deployer struct {
	load    *load
	id      int
	random  *rand.Rand
	sent    int
	present map[string]bool
	faults  []error
}

// run sends random changes until ctx ends. It finishes the write in progress before it returns.
func (d *deployer) run(ctx context.Context) {
	for ctx.Err() == nil && len(d.faults) == 0 {
		d.load.open.RLock()
		key := fmt.Sprintf("d-%d-%d", d.id, d.random.IntN(deploymentsPerClient))
		switch {
		case !d.present[key]:
			// Creating a deployment may fail with a conflict while an earlier deployment with the same key is still
			// being deleted.
			if d.do(ctx, http.MethodPost, "", d.randomSpec(key), http.StatusConflict) {
				d.present[key] = true
			}
		case d.random.IntN(4) == 0:
			if d.do(ctx, http.MethodDelete, "/"+key, "", 0) {
				delete(d.present, key)
			}
		default:
			d.do(ctx, http.MethodPut, "/"+key, d.randomSpec(key), 0)
		}
		d.load.open.RUnlock()
		wait.For(ctx, time.Duration(20+d.random.IntN(100))*time.Millisecond)
	}
}

// randomSpec returns the JSON of a deployment for one to three clusters, with a random placement method.
func (d *deployer) randomSpec(key string) string {
	spec := map[string]any{
		"key": key, "package_name": "shop", "class_key": "A",
		"functions": []map[string]any{{"function_key": "A.f", "provision_config": map[string]string{"container_image": "img:1"}, "config": map[string]string{"V": fmt.Sprint(d.random.IntN(1000))}}},
	}
	if d.random.IntN(2) == 0 {
		var names []string
		for _, n := range d.random.Perm(simulatedClusters)[:1+d.random.IntN(simulatedClusters)] {
			names = append(names, d.load.cluster.sims[n].name)
		}
		spec["target_envs"] = names
	} else {
		spec["placement"] = map[string]int{"clusters": 1 + d.random.IntN(simulatedClusters)}
	}
	text, _ := json.Marshal(spec) // Strings and numbers are always encodable.
	return string(text)
}

// do retries a write until it gets a final response, and reports whether the write succeeded. refusal is an HTTP error
// status that the caller expects, or 0. Any other error is recorded as a failure of the test.
func (d *deployer) do(ctx context.Context, method, path, body string, refusal int) bool {
	d.sent++
	a, err := d.load.writeWithRetry(ctx, d.random, method, "/api/v1/deployments"+path, fmt.Sprintf("d%d-%d", d.id, d.sent), body)
	if err == nil && !a.ok() && a.status != refusal {
		err = fmt.Errorf("status %d: %s", a.status, a.body)
	}
	if err != nil {
		d.faults = append(d.faults, fmt.Errorf("%s of deployment %s%s: %w", method, path, body, err))
	}
	return err == nil && a.ok()
}
