package testproc

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/model"
)

// TestFirstProjectUnderLoad: on a closed control plane that has served one team, a second one gets
// a project and deploys in it, while clients write and read with their tokens. No request fails
// twice; what was there is in the project default, to the byte, and no unit of it is touched.
func TestFirstProjectUnderLoad(t *testing.T) {
	t.Parallel()
	sim := NewSim(t, "home", model.ProtocolHTTP, "--time-to-running", "50ms")
	settings := filepath.Join(t.TempDir(), "settings.yaml")
	mustWrite(t, settings, "auth: {mode: enforce}\n"+SimsConfig([]*Sim{sim}))
	c := NewCluster(t, 3, "--config", settings)
	local := func(args ...string) string {
		return strings.TrimSpace(runTool(t, append(args, "--data-dir", c.Nodes[0].DataDir)...))
	}
	local("access", "init")
	c.token = local("token", "create", "clients", "--role", "developer")

	mustPut(t, c, c.Nodes[0], "first")
	deploy(t, c, "first-d", "first")
	l := newLoad(c)
	l.during(t, func() {
		waitFor(t, 20*time.Second, "some writes", func() error {
			l.mu.Lock()
			defer l.mu.Unlock()
			if len(l.written) < 20 {
				return fmt.Errorf("there are %d", len(l.written))
			}
			return nil
		})
		before := readAll(t, c, "")
		calls, err := sim.Calls(0)
		if err != nil {
			t.Fatal(err)
		}

		local("project", "create", "shop")
		team := local("token", "create", "shop-ci", "--role", "developer", "--project", "shop")
		asTeam := c.as(team)
		mustPut(t, asTeam, c.Nodes[1], "second")
		deploy(t, asTeam, "second-d", "second")
		if got := readAll(t, c, team); len(got) != 3 {
			t.Errorf("the team sees %d things, want its package, its deployment and that one's units", len(got))
		}

		rest := local("token", "create", "rest", "--role", "viewer", "--project", "default")
		for who, token := range map[string]string{"the clients": "", "who sees the project default": rest} {
			after := readAll(t, c, token)
			for path, document := range before {
				if diff := cmp.Diff(document, after[path]); diff != "" {
					t.Errorf("%s is another one for %s (-before +after):\n%s", path, who, diff)
				}
			}
		}
		newer, err := sim.Calls(calls[len(calls)-1].Seq)
		if err != nil {
			t.Fatal(err)
		}
		for _, call := range newer {
			if call.Deployment == "first-d" && call.Effect != "" {
				t.Errorf("a unit of the first team: %+v", call)
			}
		}
	})
	c.CheckConverged(t, 20*time.Second)
	l.checkWritten(t)
}

// as returns the cluster as somebody with a token meets it.
func (c *Cluster) as(token string) *Cluster {
	return &Cluster{Nodes: c.Nodes, dir: c.dir, args: c.args, HTTP: c.HTTP, token: token}
}

// deploy makes a deployment of a package, and waits until it runs.
func deploy(t *testing.T, c *Cluster, key, pkg string) {
	t.Helper()
	mustSend(t, c, c.Nodes[0], http.MethodPost, "/api/v1/deployments", document(t, key, fields{"package_name": pkg, "target_envs": []string{"home"}}))
	waitFor(t, 30*time.Second, key+" runs", func() error {
		var d model.Deployment
		if err := c.GetJSON(c.Nodes[0], "/api/v1/deployments/"+key, &d); err != nil {
			return err
		}
		if d.Condition != model.DeploymentRunning || d.ObservedGeneration != d.Generation {
			return fmt.Errorf("it is %s", d.Condition)
		}
		return nil
	})
}

// readAll returns each package and deployment that somebody sees, and the units of the latter, as
// they are stored, by path.
func readAll(t *testing.T, c *Cluster, token string) map[string]string {
	t.Helper()
	if token != "" {
		c = c.as(token)
	}
	all := map[string]string{}
	read := func(path string, into any) {
		t.Helper()
		waitFor(t, 10*time.Second, path, func() error { return c.GetJSON(c.Nodes[2], path, into) })
	}
	for _, list := range []string{"/api/v1/packages", "/api/v1/deployments"} {
		var documents []json.RawMessage
		read(list, &documents)
		for _, document := range documents {
			var d struct{ Name, Key string }
			if err := json.Unmarshal(document, &d); err != nil {
				t.Fatal(err)
			}
			path := list + "/" + d.Name + d.Key
			all[path] = string(document)
			if d.Key != "" {
				var units json.RawMessage
				read(path+"/units", &units)
				all[path+"/units"] = string(units)
			}
		}
	}
	return all
}
