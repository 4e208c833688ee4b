package testproc

import (
	"regexp"
	"strings"
	"testing"
	"time"
)

// TestRetailDay types the first block of docs/retail.md after make run, and checks what its comments promise.
func TestRetailDay(t *testing.T) {
	t.Parallel()
	n := makeRun(t)
	control := regexp.MustCompile(`(http://\S+)/shop-6/uplink`).FindStringSubmatch(n.node.Log())
	if control == nil || strings.Contains(n.node.Log(), "warning") {
		t.Fatalf("make run names no uplink, or warns:\n%s", n.node.Log())
	}
	block := regexp.MustCompile("(?s)```sh\n(.*?)\n```").FindStringSubmatch(readTop(t, "docs/retail.md"))[1]
	block = strings.NewReplacer("127.0.0.1:8080", n.node.URL(""), "127.0.0.1:8180", control[1]).Replace(block)
	lines := regexp.MustCompile(`(?m)^[^#].*`).FindAllString(block, -1)
	// Each line prints one of these patterns: at once, or soon.
	promises := []struct{ atOnce, soon string }{
		{soon: `"condition":"RUNNING"`},
		{atOnce: `"calls":1`},
		{atOnce: "shop-6 has no uplink"},
		{atOnce: "1 changed"},
		{atOnce: "5 of 6 sites; 1 offline"},
		{atOnce: "shop-6 has its uplink"},
		{soon: `"price":379`},
		{soon: `"image":"till:2"`},
		{atOnce: "(?s)p-coffee from 379 to 349.*is at 6 of 6 sites"},
		{atOnce: "is being rolled back.* the check failed in shop-1"},
		{soon: `"site":"shop-3".*"whole":false`},
		{atOnce: "shop-3 has lost its objects"},
		{soon: "objects lost(?s).*oprc-pm objects restore till --cluster shop-3 --from-backup lost"},
		{atOnce: "shop-3 got the 9 objects"},
		{atOnce: "(?s)p-coffee.*r-1.*r-6"},
	}
	if len(lines) != len(promises) {
		t.Fatalf("the page has %d commands, and the test knows %d", len(lines), len(promises))
	}
	for i, line := range lines {
		if want := promises[i]; want.soon != "" {
			n.soonSees(line, want.soon)
		} else if got := n.typeLine(line); !regexp.MustCompile(want.atOnce).MatchString(got) {
			t.Errorf("%s: got\n%s\nwant %s", line, got, want.atOnce)
		}
	}
	if got := n.typeLine("bin/oprc-pm get events | grep -o 'revision 3 goes to .*'"); got != "revision 3 goes to shop-1\n" {
		t.Errorf("the bad release did not stop at the first shop:\n%s", got)
	}
	n.soonSees("bin/oprc-pm invoke till ping --cluster shop-1", `"image":"till:2"`)

	// Without a restore, a new disk gets only the three prices.
	n.typeLine("curl -X DELETE " + control[1] + "/shop-4/disk")
	n.soonSees("bin/oprc-pm objects export till --cluster shop-4", `"count":3`)
	n.soonSees("bin/oprc-pm get events --cluster shop-4", "DataGridStartedEmpty")
}

// TestRetailNight follows the second part of docs/retail.md, with a window that is days away.
func TestRetailNight(t *testing.T) {
	t.Parallel()
	_, part, _ := strings.Cut(readTop(t, "docs/retail.md"), "## Release two classes at night")
	part, _, _ = strings.Cut(part, "## A real shop")
	printed := makeRun(t).follow(strings.ReplaceAll(part, `"Sun `, `"`+time.Now().AddDate(0, 0, 3).Format("Mon ")))
	if got := printed["objects export till --cluster shop-1"]; !strings.Contains(got, "monday") || strings.Contains(got, "garbage") {
		t.Errorf("after the restore, the shop has %s", got)
	}
}
