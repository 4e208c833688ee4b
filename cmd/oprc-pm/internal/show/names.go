package show

import (
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// argumentKinds gives the kinds of the arguments that name resources, by command. The last kind
// also applies to all further arguments.
var argumentKinds = map[string][]string{
	"rollout status": {"deployment"}, "rollout history": {"deployment"}, "rollout undo": {"deployment"},
	"rollout pause": {"deployment"}, "rollout resume": {"deployment"}, "rollout restart": {"deployment"},
	"plan": {"deployment"}, "logs": {"deployment"}, "invoke": {"deployment", "method"}, "objects copy": {"deployment"},
	"objects list": {"deployment"}, "objects get": {"deployment", "object"}, "objects export": {"deployment"}, "objects import": {"deployment"},
	"objects backups": {"deployment"}, "objects restore": {"deployment"}, "objects publish": {"deployment", "publication"},
	"cordon": {"cluster"}, "uncordon": {"cluster"}, "drain": {"cluster"}, "create cluster": {"cluster"}, "clusters access": {"cluster"},
	"cluster remove": {"node"}, "cluster transfer-leader": {"node"},
	"project create": {"project"}, "project set": {"project"}, "project delete": {"project"}, "project move": {"package"},
	"takeover claim": {"deployment", "unit"}, "takeover end": {"unit"}, "webhook test": {"webhook"},
}

// flagKinds gives the kinds of the flags that name resources. A flag that means something else in
// other commands has its command before it.
var flagKinds = map[string]string{
	"cluster": "cluster", "env": "cluster", "drain": "cluster", "lose": "cluster", "node": "node",
	"deployment": "deployment", "package": "package", "project": "project", "project move to": "project",
}

// TakePrintedNames lets cmd and its subcommands take names as the program prints them: KIND/NAME.
// The commands themselves see only bare names.
func TakePrintedNames(cmd *cobra.Command) {
	for _, child := range cmd.Commands() {
		TakePrintedNames(child)
	}
	run := cmd.RunE
	if run == nil {
		return
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		_, path, _ := strings.Cut(cmd.CommandPath(), " ")
		cmd.Flags().Visit(func(f *pflag.Flag) {
			for _, key := range []string{f.Name, path + " " + f.Name} {
				if singular := flagKinds[key]; singular != "" && err == nil {
					err = bareFlag(f, singular)
				}
			}
		})
		singulars := argumentKinds[path]
		for i := 0; i < len(args) && len(singulars) > 0 && err == nil; i++ {
			// A file such as deploy/web.yml stays whole, so that the error can suggest -f.
			if _, missing := os.Stat(args[i]); missing != nil || cmd.Flags().Lookup("filename") == nil {
				args[i], err = bareName(singulars[min(i, len(singulars)-1)], args[i])
			}
		}
		if err != nil {
			return err
		}
		return run(cmd, args)
	}
}

// bareFlag removes the kind from the values of a flag.
func bareFlag(f *pflag.Flag, singular string) (err error) {
	list, several := f.Value.(pflag.SliceValue)
	if !several {
		name, err := bareName(singular, f.Value.String())
		if err != nil {
			return err
		}
		return f.Value.Set(name)
	}
	names := list.GetSlice()
	for i := range names {
		if names[i], err = bareName(singular, names[i]); err != nil {
			return err
		}
	}
	return list.Replace(names)
}

// bareName returns the name in NAME or KIND/NAME. It refuses another kind, and KIND/ alone, because
// an empty name often means all. Other text with a slash is left for the command to judge.
func bareName(singular, text string) (string, error) {
	word, name, qualified := strings.Cut(text, "/")
	if !qualified {
		return text, nil
	}
	given, unknown := KindByName(word)
	wanted, _ := KindByName(singular) // nil for the kinds that get does not list
	switch same := word == singular || unknown == nil && given == wanted; {
	case same && strings.TrimSpace(name) != "":
		return name, nil
	case same || unknown == nil:
		return "", cli.Usagef("%q is not a name, nor %s/NAME", text, singular)
	}
	return text, nil
}
