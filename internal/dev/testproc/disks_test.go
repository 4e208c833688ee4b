package testproc

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// guardedSite connects edge through an agent that finds a Deployment of its own, as one in a pod does.
func guardedSite(t *testing.T, nodes int, faults string) *sites {
	t.Helper()
	s := newSites(t, nodes, fmt.Sprintf("crm: {health_check_interval: 100ms}\nbackup: {directory: %q}\n", dataDir(t)))
	noError(t, s.edge.SetFaults(faults))
	s.startAgentInPod(t, s.join(t, "edge"))
	return s
}

func (s *sites) startAgentInPod(t *testing.T, token string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPatch, "http://"+s.edge.HTTP+"/apis/apps/v1/namespaces/edge/deployments/agent?fieldManager=kubectl",
		strings.NewReader(`{"apiVersion": "apps/v1", "kind": "Deployment",
		"metadata": {"name": "agent", "labels": {"app.kubernetes.io/name": "oprc-pm-agent"}, "annotations": {"oprc-pm/cluster": "edge"}},
		"spec": {"selector": {"matchLabels": {"app": "agent"}},
			"template": {"metadata": {"labels": {"app": "agent"}}, "spec": {"containers": [{"name": "agent", "image": "oprc-pm:1"}]}}}}`))
	noError(t, err)
	request.Header.Set("Content-Type", "application/apply-patch+yaml")
	response, err := s.edge.client.Do(request)
	noError(t, err)
	if response.Body.Close(); response.StatusCode >= http.StatusMultipleChoices {
		t.Fatalf("create the agent's Deployment: %s", response.Status)
	}
	startAgent(t, s.edge, token, "127.0.0.1:0", s.Nodes[0].URL(""))
	s.awaitHealth(t, func(h model.ClusterHealth) bool {
		return h.Status == model.ClusterHealthy && h.Vitals != nil && h.Vitals.Disk != nil
	})
}

// applyTill applies the deployment D with more fields, and waits until it runs.
func (s *sites) applyTill(t *testing.T, fields string) {
	t.Helper()
	file := dataDir(t) + "/till.yml"
	mustWrite(t, file, `{name: shop, deployments: [{key: D, class_key: C, target_envs: [edge], `+fields+`}],
  classes: [{key: C, state_spec: {persistent: true}, function_bindings: [{name: f, function_key: f}]}],
  functions: [{key: f, provision_config: {container_image: "till:1"}}]}`)
	s.run(t, "", "apply", "-f", file, "--wait=90s")
}

// await repeats a command until it prints a text.
func (s *sites) await(t *testing.T, want, command string) {
	t.Helper()
	waitFor(t, sitePatience, want, func() error {
		if out := s.run(t, "", strings.Fields(command)...); !strings.Contains(out, want) {
			return fmt.Errorf("%s prints: %s", command, out)
		}
		return nil
	})
}

// TestAUnitGetsItsGuard: a new agent restarts nothing. A restart, a restore and a new unit each bring a guard.
func TestAUnitGetsItsGuard(t *testing.T) {
	t.Parallel()
	s := newSites(t, 1, fmt.Sprintf("crm: {health_check_interval: 100ms}\nbackup: {directory: %q}\n", dataDir(t)))
	token := s.join(t, "edge")
	noError(t, s.edge.SetFaults(`{"guard_image": ""}`))
	unable := startAgent(t, s.edge, token, "127.0.0.1:0", s.Nodes[0].URL(""))
	s.applyTill(t, "")
	before := s.unit(t)
	s.run(t, "loses up to 35 s of writes; for the steps", "describe", "deployment", "D")
	s.run(t, "only an agent that runs in a pod provides an image for guards", "describe", "cluster", "edge")
	unable.Stop(t, sitePatience)
	s.startAgentInPod(t, token)
	s.run(t, "oprc-pm rollout restart D --cluster edge", "describe", "cluster", "edge")
	if now := s.unit(t); now.GridPod != before.GridPod {
		t.Errorf("the new agent has restarted the data grid: %+v", now)
	}

	s.run(t, "has restarted", "rollout", "restart", "D", "--cluster", "edge", "--wait")
	s.run(t, "loses no acknowledged write\n", "describe", "deployment", "D")
	s.run(t, "", "objects", "backups", "D", "--now")
	s.run(t, "", "objects", "restore", "D", "--from-backup", "latest", "--yes")
	s.await(t, model.OtherClaim(before.Volume.Claim)+"   no acknowledged write", "describe cluster edge")
	s.applyTill(t, "odgm: {volume: {sync: always}}")
	if now := s.unit(t); now.ID != before.ID || now.Volume.Request.Sync != "" {
		t.Errorf("got %+v, want unit %s without a stored default", now, before.ID)
	}

	s.applyTill(t, "odgm: {volume: {sync: periodic}}")
	s.await(t, "loses about a second of writes\n", "describe deployment D")
}

// Fault: A claim gets an empty volume under its old name, while the site's Kubernetes survives.
// Expected: The list warns of that until a restore. A restart, a release, a restore and a join with --replace keep the
// objects, and cause no warning.
func TestALostVolumeIsTold(t *testing.T) {
	t.Parallel()
	s := guardedSite(t, 1, `{}`)
	s.applyTill(t, "")
	// Without an object, the warning would last only until the leader has found that nothing is lost.
	noError(t, s.edge.control(http.MethodPut, "/sim/objects/shop.C/o1", "sold", nil))
	backup := regexp.MustCompile(`\d{8}T\d{6}Z-\w+`).FindString(s.run(t, "", "objects", "backups", "D", "--now"))
	s.run(t, "", "rollout", "restart", "D", "--cluster", "edge", "--wait")
	s.applyTill(t, "odgm: {volume: {sync: periodic}}")
	joined := time.Now()
	s.startAgentInPod(t, s.join(t, "edge", "--replace", "--restore=false"))
	s.awaitAgent(t, joined)
	s.run(t, "", "rollout", "restart", "D", "--cluster", "edge", "--wait")
	if events := s.run(t, "", "get", "events"); strings.Contains(events, model.ReasonStartedEmpty) {
		t.Fatalf("got a warning without a loss:\n%s", events)
	}

	unit := s.unit(t)
	const claims = "/api/v1/namespaces/edge/persistentvolumeclaims"
	noError(t, s.edge.ask(s.edge.HTTP, http.MethodDelete, claims+"/"+unit.LiveClaim(), "", nil))
	noError(t, s.edge.control(http.MethodPost, "/sim/units/"+unit.ID+"/evict", "", nil))
	waitFor(t, sitePatience, "an empty claim", func() error {
		return s.edge.ask(s.edge.HTTP, http.MethodPost, claims, `{"metadata": {"name": "`+unit.LiveClaim()+`"},
			"spec": {"accessModes": ["ReadWriteOncePod"], "resources": {"requests": {"storage": "10Gi"}}}}`, nil)
	})
	s.await(t, model.ObjectsLostText, "get deployments")
	s.run(t, "", "objects", "restore", "D", "--from-backup", backup, "--yes")
	s.await(t, model.OtherClaim(unit.LiveClaim()), "describe cluster edge")
	if got := strings.Count(s.run(t, "", "get", "events"), model.ReasonStartedEmpty); got != 1 {
		t.Errorf("got %d events about an empty start, want 1", got)
	}
	waitFor(t, sitePatience, "no warning after the restore", func() error {
		if list := s.run(t, "", "get", "deployments"); strings.Contains(list, "warning") {
			return errors.New(list)
		}
		return nil
	})
}

// Fault: A policy refuses root, or refuses our containers, or their image is missing.
// Expected: The class serves, no rollout fails, and describe says what a power cut would lose, and why.
func TestAGuardCostsNoAvailability(t *testing.T) {
	t.Parallel()
	for want, faults := range map[string]string{
		"about a second of writes   its guard could not mark":        `{"volumes": "no-root"}`,
		"35 s of writes   it has no working guard: a policy refuses": `{"volumes": "no-init"}`,
		"image oprc-pm:1 cannot be pulled":                           `{"images": [{"image": "oprc-pm:1", "waiting": "ImagePullBackOff"}]}`,
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			s := guardedSite(t, 1, faults)
			s.applyTill(t, "rollout: {on_failure: rollback}")
			noError(t, s.invoke(t, s.Nodes[0]))
			s.run(t, want, "describe", "cluster", "edge")
			if events := s.run(t, "", "get", "events"); strings.Contains(events, model.ReasonGuardDropped) == strings.Contains(faults, "no-root") {
				t.Errorf("got the events:\n%s", events)
			}
		})
	}
}

// Fault: A site's disk is full, and its data grid runs on after room has returned.
// Expected: Site and deployment need attention, and a restore does not fill the disk further. The leader then makes a
// backup, and a restart asks first. Each node shows the figures.
func TestAFullVolume(t *testing.T) {
	t.Parallel()
	s := guardedSite(t, 3, `{}`)
	for _, n := range s.Nodes {
		waitFor(t, sitePatience, "the figures at "+n.Name, func() error {
			var h model.ClusterHealth
			if err := s.GetJSON(n, "/api/v1/clusters/edge/health", &h); err != nil || h.Vitals == nil {
				return fmt.Errorf("got %+v, %w", h, err)
			}
			return nil
		})
	}
	s.applyTill(t, "backup: {interval: 24h, keep: 1}")
	s.await(t, "scheduled", "objects backups D")
	fails := func(command string, want ...string) {
		t.Helper()
		p := s.begin(t, strings.Fields(command)...)
		code := p.Wait(t, sitePatience)
		for _, text := range want {
			if code == 0 || !strings.Contains(p.Log(), text) {
				t.Errorf("%s: exit code %d, want a failure with %q: %s", command, code, text, p.Log())
			}
		}
	}

	noError(t, s.edge.SetFaults(`{"volumes": "disk-full"}`))
	s.await(t, "RUNNING (volume full)", "get deployments")
	s.await(t, "the machine's disk is 100 % full: free some space", "get clusters")
	fails("objects restore D --from-backup latest --yes", "warning: deployment/D: both claims share a disk", "has less than 256 MiB left")

	noError(t, s.edge.SetFaults(`{"volumes": "disk-was-full"}`))
	s.await(t, "has its objects, but not the writes after", "describe cluster edge")
	s.run(t, "rescued", "objects", "backups", "D")
	for _, where := range []string{"", "--cluster edge", "--all-clusters"} {
		fails("rollout restart D "+where, "oprc-pm objects export D --cluster edge", "was not restarted")
	}
	response, body, err := s.Do(t.Context(), s.Nodes[0], http.MethodPost, "/api/v1/deployments/D/restart", nil, "")
	if err != nil || response.StatusCode != http.StatusConflict {
		t.Errorf("a restart through the API: got %s, %v, want a refusal", body, err)
	}
	s.run(t, "has restarted", "rollout", "restart", "D", "--cluster", "edge", "--yes", "--wait")

	noError(t, s.edge.SetFaults(`{"volumes": "torn-journal"}`))
	noError(t, s.invoke(t, s.Nodes[0]))
	s.run(t, "", "rollout", "restart", "D", "--yes")
	s.await(t, "Damaged volumes", "describe deployment D")
}
