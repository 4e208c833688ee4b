package main

import (
	"errors"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/model"
)

// Fault: Two deployments require each other, and a third one loses the deployment that it must run beside.
// Expected: The deployments say so.
func TestRulesThatCannotHoldAreReported(t *testing.T) {
	t.Parallel()
	run := commandsAt(t, startNode(t))
	run(cli.ExitOK, webWith("1",
		"{key: hen, class_key: Page, placement: {clusters: 1, affinity: [{deployment: egg, required: true}]}}",
		"{key: egg, class_key: Page, placement: {clusters: 1, affinity: [{deployment: hen, required: true}]}}",
		"{key: host, class_key: Page, target_envs: [oaas-1]}",
		"{key: guest, class_key: Page, placement: {clusters: 1, affinity: [{deployment: host, required: true}]}}"), "apply -f -")
	says := func(key, text string) {
		t.Helper()
		waitFor(t, key+" to say "+text, func() error {
			if got := run(cli.ExitOK, "", "describe deployment "+key); !strings.Contains(got, text) {
				return errors.New(got)
			}
			return nil
		})
	}
	says("hen", "requires this deployment too")
	says("egg", "requires this deployment too")
	says("guest", "placed in oaas-1")
	run(cli.ExitOK, "", "delete deployment host --yes --wait")
	says("guest", model.ReasonRuleBroken)
}
