package main

import (
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/sim"
)

// Fault: settings for a misspelled cluster or function, or for an environment that is not a target,
// were stored without a word and never reached a unit.
// Expected: each gets a warning, and --strict still accepts the file.
func TestNamesInVainAreTold(t *testing.T) { inBubble(t, testNamesInVainAreTold) }

func testNamesInVainAreTold(t *testing.T) {
	server := startNode(t)
	addSim(t, server, "edge-1", "--environment", "edge,production")
	const override = "{config: {A: b}}"
	wrong := "target_envs: [edge], env_templates: {oaas1: small}, placement: {weights: {edge: 5}}, failover: {backups: [oaas-7]}, " +
		"env_overrides: {production: " + override + ", Edge-1: " + override + ", edge: {functions: [{function_key: none, config: {A: b}}]}}"
	right := "target_envs: [edge], env_templates: {edge: small}, placement: {weights: {edge-1: 5}}, failover: {backups: [oaas-1]}, " +
		"env_overrides: {edge: " + override + ", edge-1: " + override + "}"
	const function = `env_overrides.edge.functions[0].function_key: function "none" is not defined in package shop`
	for _, line := range []string{"plan", "apply --dry-run=server", "diff", "apply --strict"} {
		args := append(strings.Fields(line), "-f", "-")
		contains(t, oprc(t, server, shopWith(wrong), args...).err, "env_overrides: no effect for Edge-1, production:", "env_templates: no effect for oaas1:",
			"placement.weights: no effect for edge:", "failover.backups: no effect for oaas-7:", function)
		if r := oprc(t, server, shopWith(right), args...); strings.Contains(r.err, "no effect") {
			t.Errorf("%s: %s", line, r.err)
		}
	}
	// The package is stored, and not in the file.
	alone := "{key: D, package_name: shop, class_key: C, " + wrong + "}"
	contains(t, oprc(t, server, alone, "apply", "--strict", "-f", "-").want(t, cli.ExitOK).err, function)
}

// Fault: a cluster was created without a word although its TLS settings were unused, or its port
// could not exist.
// Expected: a warning.
func TestClusterAddressesInVainAreTold(t *testing.T) { inBubble(t, testClusterAddressesInVainAreTold) }

func testClusterAddressesInVainAreTold(t *testing.T) {
	server := startNode(t)
	crm := startSim(t, sim.Config{Name: "plain"})
	r := oprc(t, server, "", "create", "cluster", "plain", "--url", crm.URL(), "--server-name", "crm").want(t, cli.ExitOK)
	contains(t, r.err, "warning: cluster/plain: tls is stored and has no effect")
	r = oprc(t, server, `clusters: [{name: far, base_url: "http://127.0.0.1:80880"}]`, "apply", "--dry-run=client", "-f", "-").want(t, cli.ExitOK)
	contains(t, r.err, "warning: cluster/far: base_url cannot be reached: its port must be 1 to 65535")
}

// Fault: with a path in --server, or a misspelled --cluster, delete --ignore-not-found said that the
// deployment was not found and exited with 0, while the deployment kept running.
// Expected: the wrong URL is an error that says what to remove, and a missing cluster is named.
func TestDeleteDoesNotCallARunningDeploymentMissing(t *testing.T) {
	inBubble(t, testDeleteDoesNotCallARunningDeploymentMissing)
}

func testDeleteDoesNotCallARunningDeploymentMissing(t *testing.T) {
	server := startNode(t)
	oprc(t, server, shopWith("target_envs: [oaas-1, oaas-2]"), "apply", "-f", "-").want(t, cli.ExitOK)
	for _, path := range []string{"/api/v1", "/api", "/console"} {
		r := oprc(t, server+path+"/", "", "delete", "deployment", "D", "--ignore-not-found").want(t, cli.ExitUsage)
		contains(t, r.err, "give the URL of the server without "+path+"\n")
	}
	r := oprc(t, server, "", "delete", "deployment", "D", "--cluster", "oas-1", "--ignore-not-found").want(t, cli.ExitOK)
	equal(t, r.out, "cluster/oas-1 not found\n")
	r = oprc(t, server, "", "delete", "deployment", "none", "--cluster", "oaas-1", "--ignore-not-found").want(t, cli.ExitOK)
	equal(t, r.out, "deployment/none not found\n")
}
