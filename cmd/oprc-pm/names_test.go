package main

import (
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// Fault: many commands print KIND/NAME, and refused it as an argument.
// Expected: every command answers KIND/NAME as it answers the bare name.
func TestNamesAreTakenAsPrinted(t *testing.T) {
	t.Parallel()
	server := withTeams(t)
	// Each pair differs only in the parts in braces. These commands change nothing.
	for _, line := range []string{
		"rollout status {deployment/}none", "rollout history {deployments/}none", "rollout undo {deploy/}none",
		"rollout pause {deployment/}none", "rollout resume {deployment/}none", "rollout restart {deployment/}none",
		"plan {deployment/}none", "logs {deployment/}none --cluster {cluster/}east",
		"objects copy {deployment/}shop-d {deployment/}none --gateway http://127.0.0.1:1",
		"objects list {deployment/}none --cluster {cluster/}east", "objects get {deployment/}none {object/}c1", "objects export {deployment/}none",
		"objects import {deployment/}none -f -",
		"cordon {cluster/}none", "uncordon {cluster/}none", "drain {cluster/}none", "clusters access {cluster/}east",
		"create cluster {cluster/}east --url http://127.0.0.1:1", "rehearse --lose {cluster/}none", "rehearse --drain {cluster/}none",
		"cluster remove {node/}none", "cluster transfer-leader {member/}none", "cluster log-level debug --node {node/}none",
		"project create {project/}shop", "project set {project/}none --max-packages 1", "project delete {project/}shop",
		"project move {package/}free --to {project/}bank --dry-run", "webhook test {webhook/}none", "takeover end {unit/}none",
		"delete deployment {deployment/}shop-d --cluster {cluster/}none", "get package {package/}free -o json",
		"get classes --package {package/}shop-p", "get classes --project {project/}shop", "get units --deployment {deployment/}none",
	} {
		var bare []string
		for word := range strings.FieldsSeq(line) {
			bare = append(bare, word[strings.Index(word, "}")+1:])
		}
		got := oprc(t, server, "", strings.Fields(strings.NewReplacer("{", "", "}", "").Replace(line))...)
		if want := oprc(t, server, "", bare...); got != want {
			t.Errorf("%s: got %+v, want %+v", line, got, want)
		}
	}
	equal(t, oprc(t, server, "", "cordon", "cluster/east").want(t, cli.ExitOK).out, "cluster/east cordoned\n")
	waitFor(t, "the events about the cluster", func() error {
		return lacks(oprc(t, server, "", "get", "events", "--name", "cluster/east").out, "ClusterCordoned")
	})
	for line, want := range map[string]string{
		"rollout pause package/shop-d":                  `"package/shop-d" is not a name, nor deployment/NAME`,
		"delete deployment shop-d --cluster cluster/":   `"cluster/" is not a name, nor cluster/NAME`,
		"get events --kind package --name cluster/east": "--kind and --name",
		"get units --env east --cluster west":           "--env and --cluster",
		"plan testdata/python-sdk.yml":                  "did you mean -f testdata/python-sdk.yml?",
	} {
		contains(t, oprc(t, server, "", strings.Fields(line)...).want(t, cli.ExitUsage).err, want)
	}
}
