package main

import (
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// Expected: --yes answers only the usual question, and not the one about a mistake.
func TestAWrongFileAsks(t *testing.T) { inBubble(t, testAWrongFileAsks) }

func testAWrongFileAsks(t *testing.T) {
	s, sites := startTills(t, 1)
	s.publish(cli.ExitOK, "prices --wait", priceList(6, 10))
	line := "objects publish till prices --yes --wait -f " + tempFile(t, "prices.jsonl", priceList(6, 100))
	contains(t, s.onTerminal(cli.ExitUsage, line, "no"), "changes threefold", "Type yes")
	sites[0].wantPrice("p0", 10)
	s.onTerminal(cli.ExitOK, line, "yes")
	sites[0].wantPrice("p0", 100)
}
