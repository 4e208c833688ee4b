package main

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// send runs a command that reads a file from standard input.
func (s *shops) send(code int, file, line string) string {
	s.Helper()
	r := oprc(s.T, s.server, file, strings.Fields(line)...).want(s.T, code)
	return r.out + r.err
}

// Fault: The file of a frozen cluster is older than its label, and has a window.
// Expected: diff, a dry run and apply each name the deployment that leaves, and the freeze that ends.
func TestFileOfAClusterSaysWhatItCauses(t *testing.T) {
	inBubble(t, testFileOfAClusterSaysWhatItCauses)
}

func testFileOfAClusterSaysWhatItCauses(t *testing.T) {
	s := startShops(t)
	s.run(cli.ExitOK, "clusters window never --cluster b")
	older := "{name: b, base_url: '" + s.sites["b"].GRPCURL() + "', protocol: grpc, kubernetes: {}, window: always}"
	foretold := []string{"deployment/till would leave b; it stops there, and its objects stay", "the freeze of b would end"}
	contains(t, s.send(cli.ExitFailure, older, "diff -f -"), foretold...)
	contains(t, s.send(cli.ExitOK, older, "apply -f - --dry-run=server"), foretold...)
	contains(t, s.send(cli.ExitOK, older, "apply -f -"), "deployment/till leaves b;", "the freeze of b has ended")
	s.await("get deployments", "2 of 2 sites")
	if got, want := s.send(cli.ExitOK, older, "apply -f -"), "cluster/b unchanged\n"; got != want {
		t.Errorf("again: got %q, want %q", got, want)
	}
}

// Fault: Two of three sites are frozen. One joins again with its window, and then all get new hours.
// Expected: The join keeps the freeze. The new hours name both sites. Each freeze and each end is one event.
func TestFreezeNeverEndsUnsaid(t *testing.T) { inBubble(t, testFreezeNeverEndsUnsaid) }

func testFreezeNeverEndsUnsaid(t *testing.T) {
	s := startShops(t)
	s.run(cli.ExitOK, "clusters window never --cluster a,c")
	s.run(cli.ExitOK, "clusters window never --cluster a")
	const join = "clusters join a --namespace oaas --image oprc-pm:1 --window always --public-url "
	contains(t, s.run(cli.ExitUsage, join+s.server+" --label tier="), "--label tier has no value")
	contains(t, s.run(cli.ExitOK, join+s.server+" --label tier=closed"), "cluster/a stays frozen", "clusters window always --cluster a", "deployment/till leaves a;")
	contains(t, s.run(cli.ExitOK, "clusters window always -l tier"), "the freeze of a, c has ended", "window never --cluster a,c\n")
	events := s.run(cli.ExitOK, "get events")
	for _, reason := range []string{"ClusterFrozen", "ClusterThawed"} {
		if got, want := strings.Count(events, reason), 2; got != want {
			t.Errorf("%s: got %d events, want %d:\n%s", reason, got, want, events)
		}
	}
}

func TestDrainAndUncordonNameWhatRunsEverywhere(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := startShops(t)
		contains(t, s.run(cli.ExitOK, "drain a b"), "deployment/till leaves a, b;")
		s.await("get deployments", "1 of 1 site")
		contains(t, s.run(cli.ExitOK, "uncordon a"), "deployment/till comes to a\n")
	})
}

// Fault: A selector has a misspelt key, so it fits all clusters.
// Expected: The command warns, and suggests the key.
func TestSelectorWarnsOfUnknownKey(t *testing.T) { inBubble(t, testSelectorWarnsOfUnknownKey) }

func testSelectorWarnsOfUnknownKey(t *testing.T) {
	s := startShops(t)
	for _, command := range []string{"get clusters", "clusters window always", "invoke till total"} {
		contains(t, s.run(cli.ExitOK, command+" -l teir!=test"), "no cluster has the label teir, did you mean tier?")
		if got := s.run(cli.ExitOK, command+" -l tier!=test"); strings.Contains(got, "warning") {
			t.Errorf("%s: got %q, want no warning", command, got)
		}
	}
}

// Fault: The node refuses the dry run to a viewer.
// Expected: label still asks only if a deployment would leave, so a script without --yes goes on.
func TestLabelWithoutAPreview(t *testing.T) {
	t.Parallel()
	s := startShops(t)
	node, err := url.Parse(s.server)
	if err != nil {
		t.Fatal(err)
	}
	routes := http.NewServeMux()
	routes.Handle("/", relayTo(node))
	routes.HandleFunc("/api/v1/apply", func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"code":"forbidden","error":"no right"}`, http.StatusForbidden)
	})
	proxy := httptest.NewServer(routes)
	t.Cleanup(proxy.Close)
	s.server = proxy.URL
	contains(t, s.run(cli.ExitOK, "label clusters a region=north"), "cluster/a labeled")
	contains(t, s.run(cli.ExitOK, "label clusters a region-"), "cluster/a labeled")
	contains(t, s.run(cli.ExitUsage, "label clusters a b tier-"), "till would leave a, b; it stops there", "Type yes")
}
