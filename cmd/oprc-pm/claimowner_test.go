package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

var handOverClaim = regexp.MustCompile(`kubectl -n (\S+) annotate --overwrite pvc (\S+) (\S+)=(\w+)`)

// startWithASale has the projects a and b, and a deployment of a with one object. claim is the URL of its claim.
func startWithASale(t *testing.T) (s *shops, cluster *sim.Server, claim string) {
	s, cluster = startDirect(t)
	var projects storage.PutAccess
	for _, name := range []string{"a", "b"} {
		record, err := storage.NewProjectRecord(model.Project{Name: name})
		check(t, err)
		projects.Records = append(projects.Records, record)
	}
	_, err := s.node.Store().Apply(t.Context(), storage.Request{Command: projects})
	check(t, err)
	s.feed(cli.ExitOK, "apply --project a --wait", directTill)
	check(t, cluster.Gateway().Put(tillClass, "r-1", []byte("1")))
	name := regexp.MustCompile(`on claim (till-\w+)`).FindStringSubmatch(s.run(cli.ExitOK, "describe deployment till"))[1]
	return s, cluster, cluster.URL() + "/api/v1/namespaces/s000/persistentvolumeclaims/" + name
}

func annotateClaim(t *testing.T, url, annotations string) {
	exchange(t, http.MethodPatch, url, "application/merge-patch+json", `{"metadata": {"annotations": {`+annotations+`}}}`)
}

// wantHeld applies a file in a project, and checks that it gets no unit. It returns the description of the deployment.
func (s *shops) wantHeld(cluster *sim.Server, project, file string) string {
	s.Helper()
	s.feed(cli.ExitOK, "apply --project "+project, file)
	wait.For(s.Context(), 20*time.Minute)
	described := s.run(cli.ExitOK, "describe deployment till")
	if contains(s.T, described, "another project owns the claim"); len(cluster.Units()) > 0 {
		s.Errorf("project %s has a unit:\n%s", project, described)
	}
	return described
}

// Fault: Project a deletes its deployment, and b applies the same file, for one cluster or for all.
// Expected: b is held until somebody runs the printed command. Its attempt takes nothing from a.
func TestAClaimStaysWithItsProject(t *testing.T) { inBubble(t, testAClaimStaysWithItsProject) }

func testAClaimStaysWithItsProject(t *testing.T) {
	s, cluster, _ := startWithASale(t)
	s.feed(cli.ExitOK, "delete --yes --wait", directTill)
	s.wantHeld(cluster, "b", strings.Replace(directTill, "target_envs: [s000]", "placement: {everywhere: true}", 1))
	s.feed(cli.ExitOK, "delete --yes --wait", directTill)
	s.feed(cli.ExitOK, "apply --project a --wait", directTill)
	s.wantReceipts("", "r-1")

	s.run(cli.ExitOK, "objects backups till --cluster s000 --now")
	s.run(cli.ExitOK, "objects restore till --cluster s000 --from-backup latest --yes") // the second claim is live now
	s.feed(cli.ExitOK, "delete --yes --wait", directTill)
	described := s.wantHeld(cluster, "b", directTill)
	words := handOverClaim.FindStringSubmatch(described)
	if words == nil {
		t.Fatalf("no command in:\n%s", described)
	}
	annotateClaim(t, cluster.URL()+"/api/v1/namespaces/"+words[1]+"/persistentvolumeclaims/"+words[2], fmt.Sprintf("%q: %q", words[3], words[4]))
	s.await("get deployments", "RUNNING")
	s.wantReceipts("", "r-1")
}

// Fault: A package moves to another project while its unit runs.
// Expected: The mark follows without a restart, so the former project no longer gets the objects.
func TestAMoveTakesTheClaimAlong(t *testing.T) { inBubble(t, testAMoveTakesTheClaimAlong) }

func testAMoveTakesTheClaimAlong(t *testing.T) {
	s, cluster, claim := startWithASale(t)
	wait.For(t.Context(), time.Hour)
	_, err := s.node.Store().Apply(t.Context(), storage.Request{Command: storage.MovePackages{Names: []string{"shops"}, Project: "b"}})
	check(t, err)
	wait.For(t.Context(), 2*time.Minute)
	contains(t, exchange(t, http.MethodGet, claim, "", ""), `"oprc-pm/project":"b"`)
	if events := s.run(cli.ExitOK, "get events"); strings.Contains(events, "Restarted") {
		t.Errorf("the move has restarted something:\n%s", events)
	}
	s.feed(cli.ExitOK, "delete --yes --wait", directTill)
	s.wantHeld(cluster, "a", directTill)
}

// Fault: A claim has no mark, as release 0.14 has made it, and its deployment is deleted.
// Expected: The unit marks it as it leaves.
func TestAnOldClaimGetsItsMark(t *testing.T) { inBubble(t, testAnOldClaimGetsItsMark) }

func testAnOldClaimGetsItsMark(t *testing.T) {
	s, cluster, claim := startWithASale(t)
	annotateClaim(t, claim, `"oprc-pm/project": null, "oprc-pm/deployment-created": null`)
	s.feed(cli.ExitOK, "delete --yes --wait", directTill)
	s.wantHeld(cluster, "b", directTill)
}

// Fault: A unit runs on a claim of release 0.14, and its note names no owner either.
// Expected: The claim gets its mark, and the data grid keeps its pod.
func TestAnUpgradeMarksTheClaimsInUse(t *testing.T) { inBubble(t, testAnUpgradeMarksTheClaimsInUse) }

func testAnUpgradeMarksTheClaimsInUse(t *testing.T) {
	s, cluster, claim := startWithASale(t)
	pods := func() string {
		return fmt.Sprint(regexp.MustCompile(`"uid":"[^"]*"`).FindAllString(exchange(t, http.MethodGet, cluster.URL()+"/api/v1/namespaces/s000/pods", "", ""), -1))
	}
	before := pods()
	annotateClaim(t, claim, `"oprc-pm/project": null, "oprc-pm/deployment-created": null`)
	deployments := cluster.URL() + "/apis/apps/v1/namespaces/s000/deployments"
	var list struct {
		Items []struct {
			Metadata struct {
				Name        string            `json:"name"`
				Annotations map[string]string `json:"annotations"`
			} `json:"metadata"`
		} `json:"items"`
	}
	check(t, json.Unmarshal([]byte(exchange(t, http.MethodGet, deployments, "", "")), &list))
	for _, d := range list.Items {
		if note, _, has := strings.Cut(d.Metadata.Annotations["oprc-pm/unit"], `,"owner":`); has {
			patch := fmt.Sprintf(`{"metadata": {"annotations": {"oprc-pm/unit": %q}}}`, note+"}")
			exchange(t, http.MethodPatch, deployments+"/"+d.Metadata.Name+"?fieldManager=oprc-pm-note&force=true", "application/apply-patch+yaml", patch)
		}
	}
	wait.For(t.Context(), 5*time.Minute)
	contains(t, exchange(t, http.MethodGet, claim, "", ""), `"oprc-pm/project":"a"`)
	if after := pods(); after != before {
		t.Errorf("got the pods %s, want %s", after, before)
	}
	s.wantReceipts("", "r-1")
}
