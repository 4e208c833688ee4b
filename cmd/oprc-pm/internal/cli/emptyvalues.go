package cli

import (
	"io"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// A script whose variable is not set passes an empty value. Such a value must never widen a
// deletion or a right, turn a protection off, or send a command to another target.

// NeverEmpty lists the flags for which an empty value would do that. Each flag names its commands,
// which include their subcommands; nil stands for all commands that have the flag.
var NeverEmpty = map[string][]string{
	// These limit a deletion or a right.
	"cluster":   {"agent", "clusters", "delete", "invoke", "objects", "rollout restart"},
	"selector":  {"clusters", "invoke", "label", "objects", "rollout restart"},
	"peers":     nil,
	"prune-tag": nil,
	"project": {
		"access grant", "access revoke", "apply", "delete", "gitops", "import", "invoke", "objects", "promote", "rollout pause", "rollout restart",
		"rollout resume", "rollout undo", "takeover", "token create",
	},
	"token-file": nil,

	// These turn a protection on.
	"auth-mode": nil, "basic-file": nil, "ca-file": nil, "client-ca": nil, "compare": nil, "config": nil, "https-addr": nil,
	"listen": nil, "max-bytes": nil, "max-change": nil, "max-deployments": nil, "max-packages": nil, "tls-cert": nil, "tls-dir": nil, "tls-key": nil, "window": nil,

	// These select the target.
	"artifacts": nil, "data-dir": nil, "filename": nil, "from": nil, "from-backup": nil, "from-export": nil, "grants-file": nil,
	"join": nil, "kube-context": nil, "kube-namespace": nil, "namespace": nil, "profile": nil, "server": nil,
	"service-account": nil, "storage": nil, "to": nil, "crm-url": {"agent", "clusters"}, "modules-addr": nil, "modules-dir": nil, "public-url": nil,
	"image":      {"clusters"},
	"version":    {"apply", "diff", "plan", "promote"},
	"id":         {"objects"},
	"columns":    {"objects"},
	"dismiss":    {"objects"},
	"collection": {"objects"},
	"prefix":     {"objects export", "objects import"},
	"dir":        {"tls"},
	"kubeconfig": {"agent", "cluster", "gitops", "tls"},
	"node":       {"cluster"},
	"object":     {"invoke"},

	// Without a payload, a method would run with its defaults.
	"data": {"invoke"},
}

// emptyArgumentsAllowed lists the commands whose arguments select nothing: a display name, and the
// words of another command.
var emptyArgumentsAllowed = []string{"token create", "bench profile"}

// CheckValues refuses an empty argument, and an empty value of a flag in NeverEmpty. It also refuses
// a second value of a flag in onlyOnce. words are the flags and arguments of cmd. It reads the words
// themselves, because a list flag drops empty items when it is set.
func CheckValues(cmd *cobra.Command, words []string) error {
	if !cmd.HasParent() {
		return nil // help and shell completion, which passes empty words, are not commands yet
	}
	cmd.InitDefaultHelpFlag()
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.AddFlagSet(cmd.Flags())
	empty, twice, given := "", "", map[string]bool{}
	// The command reports words that can't be parsed, and does not run.
	_ = flags.ParseAll(words, func(f *pflag.Flag, value string) error {
		if commands, listed := NeverEmpty[f.Name]; listed && isBlank(value) && (commands == nil || IsAmong(cmd, commands)) {
			empty = f.Name
		}
		if given[f.Name] && IsAmong(cmd, onlyOnce[f.Name]) {
			twice = f.Name
		}
		given[f.Name] = true
		return nil
	})
	switch {
	case empty != "":
		return Usagef("--%s is empty: give it a value, or leave it out (is a variable not set?)", empty)
	case twice != "":
		return Usagef("--%s is given twice, and takes only one value: run the command once for each", twice)
	case slices.Contains(flags.Args(), "") && !IsAmong(cmd, emptyArgumentsAllowed):
		return Usagef("an argument is empty (is a variable not set?); use: %s", cmd.UseLine())
	}
	return nil
}

// isBlank reports whether a value has only spaces and commas, as "$A,$B" has without its variables.
func isBlank(value string) bool {
	return !strings.ContainsFunc(value, func(r rune) bool { return r != ',' && !unicode.IsSpace(r) })
}

// IsAmong reports whether cmd is one of the commands, or a subcommand of one.
func IsAmong(cmd *cobra.Command, commands []string) bool {
	return slices.ContainsFunc(commands, func(name string) bool {
		return strings.HasPrefix(cmd.CommandPath()+" ", cmd.Root().Name()+" "+name+" ")
	})
}
