package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/wait"
)

// overrideIn returns the flags that a refusal prints, with a space before them.
func overrideIn(t *testing.T, refusal string) string {
	t.Helper()
	return " " + printedIn(t, refusal, `If you mean it, add (.+)`)
}

// printedIn returns the group of a pattern in an output.
func printedIn(t *testing.T, output, pattern string) string {
	t.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(output)
	if found == nil {
		t.Fatalf("got no %s in\n%s", pattern, output)
	}
	return found[1]
}

// publishAnyway expects a refusal that stores nothing, and then publishes with its override.
func (s *shops) publishAnyway(arguments, file string) string {
	s.Helper()
	stored := fmt.Sprint(s.publishedFiles())
	refusal := s.publish(cli.ExitUsage, arguments, file)
	equal(s.T, fmt.Sprint(s.publishedFiles()), stored)
	return s.publish(cli.ExitOK, arguments+overrideIn(s.T, refusal), file)
}

// Fault: A job without flags publishes each kind of wrong file.
// Expected: Only the reason of that very mistake lets it through, and --yes does not. The same file again is no new mistake.
func TestAWrongFileNeedsItsOverride(t *testing.T) { inBubble(t, testAWrongFileNeedsItsOverride) }

func testAWrongFileNeedsItsOverride(t *testing.T) {
	s, _ := startTills(t, 1)
	good := priceList(20, 10)
	export := `{"oprc_pm_export":1,"deployment":"till","collections":["shops.Till"]}` + "\n" + priceList(20, 11) + `{"count":20}`
	for reason, wrong := range map[string]string{
		"numbers:data":       priceList(20, 0),
		"type:data":          strings.Replace(good, "10}", `"10"}`, 1),
		"null:data":          strings.Replace(good, "10}", "null}", 1),
		"missing:data":       strings.Replace(good, `"data": 10`, "", 1),
		"ids:prices":         strings.Replace(good, `"p1"`, `"p01"`, 1),
		"dropped:prices":     priceList(10, 10),
		"other-sites:prices": export,
	} {
		s.publish(cli.ExitOK, "prices", good)
		equal(t, overrideIn(t, s.publish(cli.ExitUsage, "prices --yes --allow numbers:other", wrong)), " --allow "+reason)
		s.publish(cli.ExitUsage, "prices --dry-run", wrong)
		contains(t, s.publishAnyway("prices --strict", wrong), "version 2 of prices goes")
		contains(t, s.publish(cli.ExitOK, "prices", wrong), "unchanged")
		s.run(cli.ExitOK, "objects publish till prices --remove")
	}
}

// Fault: A trial at one shop outlasts the history. Then the nightly job runs, and somebody undoes a version.
// Expected: Both are refused until they name the sites. Each printed way works.
func TestATrialLeavesNoSiteBehind(t *testing.T) { inBubble(t, testATrialLeavesNoSiteBehind) }

func testATrialLeavesNoSiteBehind(t *testing.T) {
	s, sites := startTills(t, 2)
	const undo, end, goOn = "objects publish till prices --undo --wait", `end the trial, add ([^;]+);`, `go on with it, add (.+)`
	s.run(cli.ExitOK, "label clusters s000 pilot=yes")
	s.publish(cli.ExitOK, "prices --wait", priceList(1, 100))
	for price := range 11 {
		s.publish(cli.ExitOK, "prices -l pilot=yes", priceList(1, 101+price))
	}
	contains(t, s.publish(cli.ExitUsage, "prices", priceList(1, 111)), "leaves out former sites: s001")
	refusal := s.publish(cli.ExitUsage, "prices", priceList(1, 120))
	s.publish(cli.ExitOK, "prices "+printedIn(t, refusal, goOn), priceList(1, 120))
	s.publishAnyway("prices --wait", priceList(1, 121))
	refusal = s.run(cli.ExitUsage, undo)
	s.run(cli.ExitOK, undo+" "+printedIn(t, refusal, goOn))
	sites[0].wantPrice("p0", 120)
	sites[1].wantPrice("p0", 100)
	s.run(cli.ExitOK, undo+" "+printedIn(t, refusal, end))
	sites[1].wantPrice("p0", 111)
	s.publish(cli.ExitOK, "prices", priceList(1, 130))

	// A selector that a publication has had from its start is no trial, but it must still match a site.
	s.publish(cli.ExitOK, "offers -l pilot", `{"id":"a"}`)
	s.publish(cli.ExitOK, "offers", `{"id":"a","entries":{"n":1}}`)
	s.run(cli.ExitOK, "label clusters s000 pilot-")
	contains(t, s.publishAnyway("offers", `{"id":"a","entries":{"n":2}}`), "goes to 0 sites")
}

// Fault: One site's export, and then its backup, is imported into the other site.
// Expected: That site keeps its own value, until the printed override is given.
func TestOneSitesObjectsStayThere(t *testing.T) { inBubble(t, testOneSitesObjectsStayThere) }

func testOneSitesObjectsStayThere(t *testing.T) {
	s, sites := startTills(t, 2)
	check(t, sites[0].Gateway().Put(tillClass, "stock", []byte("1")))
	backup := printedIn(t, s.run(cli.ExitOK, "objects backups till --cluster s000 --now"), `(\d{8}T\w+-\w+)`)
	file := filepath.Join(t.TempDir(), "export")
	s.run(cli.ExitOK, "objects export till --cluster s000 -f "+file)
	for line, code := range map[string]int{
		"objects import till --overwrite --all-clusters -f " + file:              cli.ExitUsage,
		"objects import till --overwrite --cluster s001 --from-backup " + backup: cli.ExitConflict,
	} {
		check(t, sites[1].Gateway().Put(tillClass, "stock", []byte("2")))
		refusal := s.run(code, line)
		sites[1].wantPrice("stock", 2)
		s.run(cli.ExitOK, line+overrideIn(t, refusal))
		sites[1].wantPrice("stock", 1)
	}
}

// Fault: One of two sites sells before and after a time, while it is offline.
// Expected: Nothing is exported or imported as of that time, during the outage or after it. Each printed way works.
func TestATimeWithinAnOutage(t *testing.T) { inBubble(t, testATimeWithinAnOutage) }

func testATimeWithinAnOutage(t *testing.T) {
	s, sites := startAgentSites(t, 2, func(c *config.Config) { c.CRM.HealthCheckInterval = config.DefaultConfig().CRM.HealthCheckInterval })
	s.feed(cli.ExitOK, "apply --wait", collectedTill)
	wait.For(t.Context(), collectTime)
	sites[0].sell(1)
	sites[0].stop()
	sites[0].sell(2)
	wait.For(t.Context(), 10*time.Minute)
	then := "--from-backup " + time.Now().UTC().Format(time.RFC3339)
	sites[0].sell(3)
	refusal := s.run(cli.ExitConflict, "objects export till --cluster s000 "+then)
	contains(t, refusal, "s000 was not read after")
	s.wantReceipts(printedIn(t, refusal, `(--from-backup \S+) for none`), "r-1")
	s.run(cli.ExitOK, "objects export till --cluster s001 "+then) // it is only idle

	sites[0].start()
	wait.For(t.Context(), 2*collectTime)
	refusal = s.run(cli.ExitConflict, "objects export till --cluster s000 "+then)
	s.wantReceipts(printedIn(t, refusal, `(--from-backup \S+) for none`), "r-1")
	s.wantReceipts(printedIn(t, refusal, `(--from-backup \S+) for all`), "r-1 r-2 r-3")
	s.wantReceipts(then+overrideIn(t, refusal), "r-1")
	dir := filepath.Join(t.TempDir(), "sales")
	for _, line := range []string{"export till --all-clusters -f " + dir, "import till --all-clusters", "import till --cluster s000"} {
		refusal := s.run(cli.ExitConflict, "objects "+line+" "+then)
		saysOnce(t, refusal, "s000 was not read from", "--allow")
		if _, err := os.Stat(dir); strings.Contains(refusal, "s001") || err == nil && strings.HasPrefix(line, "export") {
			t.Errorf("%s has begun in spite of its refusal:\n%s", line, refusal)
		}
		contains(t, s.run(cli.ExitOK, "objects "+line+" "+then+overrideIn(t, refusal)), "all of them are missing")
	}
}

// Fault: A release goes back by itself. The operator undoes it too, also after a pause.
// Expected: The good version stays, until the operator takes one of the printed ways.
func TestAnUndoAfterARollback(t *testing.T) {
	for name, way := range map[string]func(*testing.T, string) string{
		"revision": func(t *testing.T, refusal string) string { return printedIn(t, refusal, `run oprc-pm (.+)`) },
		"override": func(t *testing.T, refusal string) string { return "rollout undo cart" + overrideIn(t, refusal) },
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				s, policy := startShops(t), "group: shop, "+checksEachSite
				first := s.startGroup(checksEachSite)
				s.releaseStore(cli.ExitOK, "2 2", policy)
				s.releaseStore(cli.ExitFailure, "3 throws", policy)
				s.run(cli.ExitOK, "rollout status stock --wait=10m")
				s.run(cli.ExitConflict, "rollout undo stock --dry-run")
				s.run(cli.ExitConflict, "rollout undo cart")
				s.run(cli.ExitOK, "rollout pause cart")
				wait.For(t.Context(), time.Minute)
				refusal := s.run(cli.ExitConflict, "rollout undo cart")
				contains(t, refusal, fmt.Sprintf("rolled back to revision %d automatically", first+1))
				contains(t, s.run(cli.ExitOK, way(t, refusal)+" --wait=10m"), fmt.Sprint("is being rolled back to revision ", first))
			})
		})
	}
}
