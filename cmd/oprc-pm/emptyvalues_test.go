package main

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// harmlessWhenEmpty classifies the flags that NeverEmpty does not cover, by the reason why an empty
// value can do no harm. An entry is a flag, or a command followed by a flag; the command includes
// its subcommands.
var harmlessWhenEmpty = map[string][]string{
	"filters what is shown": {
		"get --before", "get --by", "get --class", "get --cluster", "get --condition", "get --deployment", "get --env", "get --kind",
		"get --name", "get --name-pattern", "get --package", "get --reason", "get --selector", "get --since", "get --status", "get --tag", "get --text",
		"get --type", "logs --cluster", "objects list --prefix", "debug --node", "rehearse --drain", "rehearse --lose",
	},
	"the command only reads": {
		"get --project", "describe --project", "tree --project", "logs --project", "diff --project", "plan --project", "rehearse --project",
		"export --project", "rollout history --project", "rollout status --project", "access list --project", "token list --project",
	},
	"the command does not depend on the project": {
		"access init --project", "audit --project", "cluster --project", "clusters --project", "cordon --project", "uncordon --project",
		"drain --project", "label --project", "create cluster --project", "debug --project", "login --project", "logout --project", "project --project",
		"token revoke --project", "token rotate --project", "webhook --project",
	},
	"the command refuses it by itself": {
		"apply --dry-run", "delete --dry-run", "apply --image", "diff --image", "plan --image", "rehearse --image", "get --disabled", "dev --apply", "--http-addr", "--cluster-addr", "--gossip-addr",
		"objects copy --gateway", "create cluster --url", "crm-sim --name", "tls init --name",
	},
	"grants or serves less than a value would": {
		"--allow", "--cert-file", "--key-file", "token create --role", "create cluster --environment", "clusters join --environment", "create cluster --username", "tls --host",
		"crm-sim --control-listen", "crm-sim --grpc-listen", "crm-sim --kubeconfig", "gitops --releasers",
	},
	"the default is as safe as any value": {
		"--output", "--out", "--html", "--log-level", "--ready-file", "--consistency", "--advertise-host", "--node-name", "access init --name",
		"create cluster --auth", "create cluster --protocol", "create cluster --server-name", "login --context", "login --issuer",
	},
	"shapes a simulation or a measurement": {
		"dev --as", "crm-sim --as", "crm-sim --state-dir", "crm-sim --unimplemented", "bench --answers", "bench --cpuprofile", "bench --dir",
		"bench --etcd-binary", "bench --only", "bench --server-arg", "bench --smoke", "bench --tag", "bench --target", "bench --via",
		"bench --vs", "bench --workload",
	},
}

// harmlessEntry returns the entry of harmlessWhenEmpty that covers a flag of cmd, or "".
func harmlessEntry(cmd *cobra.Command, flag string) string {
	for _, entries := range harmlessWhenEmpty {
		for _, entry := range entries {
			if command, name, _ := strings.Cut(entry, "--"); name == flag && (command == "" || cli.IsAmong(cmd, []string{strings.TrimSpace(command)})) {
				return entry
			}
		}
	}
	return ""
}

// runStopped runs a command that is interrupted from the start, so that a command which lacks its
// refusal starts no node and calls none.
func runStopped(t *testing.T, cmd *cobra.Command, words ...string) result {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	stop()
	return runIn(ctx, nil, "", append(strings.Fields(cmd.CommandPath())[1:], words...)...)
}

// Fault: a script passes an empty value to a flag, and the command does more than was asked.
// Expected: each flag of each command refuses the value with exit code 2 and its name, or is
// classified as harmless.
func TestEveryFlagWithAnEmptyValue(t *testing.T) {
	t.Parallel()
	used := map[string]bool{}
	everyCommand(newRoot(), func(cmd *cobra.Command) {
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			name := cmd.CommandPath() + " --" + f.Name
			refusal := cli.CheckValues(cmd, []string{"--" + f.Name + "="})
			switch entry := harmlessEntry(cmd, f.Name); {
			case refusal != nil && entry != "":
				t.Errorf("%s is in cli.NeverEmpty, and in harmlessWhenEmpty as %q", name, entry)
			case entry != "":
				used[entry] = true
			case refusal != nil || f.Value.Set("") != nil:
				used[f.Name] = true
				if r := runStopped(t, cmd, "--"+f.Name+"="); r.code != cli.ExitUsage || !strings.Contains(r.err, "--"+f.Name) {
					t.Errorf("%s=: got exit code %d and %q, want %d and the flag's name", name, r.code, r.err, cli.ExitUsage)
				}
			default:
				t.Errorf("%s accepts an empty value. If that can widen a deletion or a right, turn a protection off or select "+
					"another target, add the flag to cli.NeverEmpty; else add it to harmlessWhenEmpty", name)
			}
		})
	})
	for name := range cli.NeverEmpty {
		if !used[name] {
			t.Errorf("cli.NeverEmpty: no command has --%s", name)
		}
	}
	for _, entries := range harmlessWhenEmpty {
		for _, entry := range entries {
			if !used[entry] {
				t.Errorf("harmlessWhenEmpty: %q covers no flag", entry)
			}
		}
	}
}

// Fault: `cluster transfer-leader ""` chose any node, and `cluster snapshot save ""` another file.
// Expected: each command refuses an empty argument in any position.
func TestEveryArgumentWithAnEmptyValue(t *testing.T) {
	t.Parallel()
	everyCommand(newRoot(), func(cmd *cobra.Command) {
		if !cmd.HasParent() || slices.Contains([]string{"oprc-pm token create", "oprc-pm bench profile"}, cmd.CommandPath()) {
			return
		}
		for _, words := range [][]string{{""}, {"x", ""}} {
			if r := runStopped(t, cmd, words...); r.code != cli.ExitUsage || !strings.Contains(r.err, "argument is empty") {
				t.Errorf("%s %q: got exit code %d and %q, want a refusal", cmd.CommandPath(), words, r.code, r.err)
			}
		}
	})
}

// Fault: these commands deleted everything, created an admin of all projects, or opened a node.
// Expected: each spelling of an empty value is refused, and nothing changes. An empty filter still
// shows everything.
func TestEmptyValuesChangeNothing(t *testing.T) {
	t.Parallel()
	server := startOwned(t)
	own := func(args ...string) result { return oprc(t, server, "name: mine\n", args...) }
	own("project", "create", "shop").want(t, cli.ExitOK)
	oprc(t, server, "name: theirs\nmetadata: {tags: [x]}\nclasses: [{key: C}]\ndeployments: [{key: D, class_key: C, target_envs: [a, b]}]\n",
		"apply", "-f", "-", "--project", "shop").want(t, cli.ExitOK)
	state := func() string {
		return own("get", "packages", "--tag", "", "--project", "").want(t, cli.ExitOK).out + own("get", "deployments", "--package", "").want(t, cli.ExitOK).out +
			own("access", "list").want(t, cli.ExitOK).out
	}
	for _, empty := range []string{"", " ", ",", " , \t"} {
		for _, command := range []string{
			"apply -f - --prune --yes --prune-tag", "apply -f - --prune --yes --prune-tag y --prune-tag", "apply -f - --prune --yes --prune-tag x --project",
			"delete deployment D --cluster", "token create ci --role admin --project", "access grant admin corp:ann --project",
			"server --print-config --config", "server --print-config --join a --join",
		} {
			words := strings.Fields(command)
			contains(t, own(append(words, empty)...).want(t, cli.ExitUsage).err, words[len(words)-1]+" is empty")
		}
	}
	got := state()
	if contains(t, got, "theirs", "\nD "); strings.Contains(got, "mine") || strings.Contains(got, "admin") {
		t.Errorf("a refused command changed something:\n%s", got)
	}
}

// Fault: without a project, a role applies in all projects, and the output did not say so.
// Expected: each command that grants or revokes names its scope.
func TestGrantsNameTheirScope(t *testing.T) {
	t.Parallel()
	server := startOwned(t)
	own := func(command string) result {
		return runIn(t.Context(), []string{"OPRC_SERVER=" + server, "OPRC_PROJECT="}, "", strings.Fields(command)...)
	}
	contains(t, own("access init").want(t, cli.ExitOK).err, "is admin in all projects.")
	own("project create shop").want(t, cli.ExitOK)
	contains(t, own("token create ci --role admin").want(t, cli.ExitOK).err, "is admin in all projects.")
	contains(t, own("token create idle").want(t, cli.ExitOK).err, "has no role.")
	created := own("token create ci --role developer --project shop").want(t, cli.ExitOK).err
	principal := strings.Fields(created)[0]
	contains(t, created, "is developer in project shop.")
	contains(t, own("token rotate "+principal).want(t, cli.ExitOK).err, "is developer in project shop.")
	contains(t, own("token revoke "+principal).want(t, cli.ExitOK).out, "is revoked, with its roles in all projects")
	contains(t, own("access grant admin corp:ann").want(t, cli.ExitOK).out, "corp:ann is admin in all projects")
	contains(t, own("access revoke admin corp:ann").want(t, cli.ExitOK).out, "corp:ann is not admin in all projects any more")

	// A grants file has no projects: the token would have been an admin of the whole platform.
	file := filepath.Join(t.TempDir(), "grants.yaml")
	contains(t, own("token create ci --role admin --project shop --grants-file "+file).want(t, cli.ExitUsage).err, "--project", "--grants-file")
	if _, err := os.Stat(file); err == nil {
		t.Error("the refused command wrote its file")
	}
	contains(t, own("token create ci --role admin --grants-file "+file).want(t, cli.ExitOK).err, "is admin in all projects.")
}
