package main

import (
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// Fault: the CRM's port stays open to every pod, or a policy cuts off nodes that call it from elsewhere.
// Expected: join and access print a NetworkPolicy wherever it admits the control plane, unless a flag declines it.
func TestCommandsCloseThePortOfTheCRM(t *testing.T) { inBubble(t, testCommandsCloseThePortOfTheCRM) }

func testCommandsCloseThePortOfTheCRM(t *testing.T) {
	server := startNode(t)
	oprc(t, server, "", "create", "cluster", "beside", "--url", "http://crm.oaas.svc.cluster.local:8088").want(t, cli.ExitOK)
	oprc(t, server, "", "create", "cluster", "far", "--url", "http://edge-host:30088").want(t, cli.ExitOK)
	const join = " --namespace oaas --image oprc-pm:1 --public-url https://pm.example.com"
	for _, c := range []struct{ command, admits, says string }{
		{command: "join edge" + join, admits: "app.kubernetes.io/instance: oprc-pm-agent-edge}}}]"},
		{command: "join edge --no-network-policy" + join},
		{command: "join edge --token-only"},
		{command: "access edge"},
		{command: "access beside --service-account control/pm", admits: `kubernetes.io/metadata.name: "control"`},
		{command: "access beside", admits: "namespaceSelector: {},", says: "--service-account NAMESPACE/NAME"},
		{command: "access beside --no-network-policy"},
		{command: "access far", says: "The CRM's port stays open"},
		{command: "join far" + join, says: "join it again"},
	} {
		r := oprc(t, server, "", strings.Fields("clusters "+c.command)...).want(t, cli.ExitOK)
		if got := strings.Contains(r.out, "\nkind: NetworkPolicy\n"); got != (c.admits != "") {
			t.Errorf("%s prints a policy: %v", c.command, got)
		}
		contains(t, r.out, c.admits)
		contains(t, r.err, c.says)
	}
}
