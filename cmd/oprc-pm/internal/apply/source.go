package apply

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/aside"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

// Source is the input of apply, diff, plan and rehearse: the files, and the flags that affect them.
type Source struct {
	Files  []string
	Strict bool
	// Allowed are the values of --allow.
	Allowed model.Allowed
	// images are the raw values of --image.
	images []string
	// locator, if not nil, makes LoadDocuments replace the paths of modules by its URLs.
	locator *client.Client
}

// SourceFlags declares -f, --strict, --allow and --image.
func SourceFlags(cmd *cobra.Command, s *Source) {
	cli.FileFlag(cmd, &s.Files)
	cmd.Flags().BoolVar(&s.Strict, "strict", false, "refuse all unknown fields, not only those that are close to a known one")
	cli.AllowFlag(cmd, &s.Allowed)
	cmd.Flags().StringArrayVar(&s.images, "image", nil, "`[FUNCTION=]IMAGE` for one function of the files, or for all that run in a container; may be repeated")
}

// versionFlag declares --version.
func versionFlag(cmd *cobra.Command, version *string) {
	cmd.Flags().StringVar(version, "version", "", "store the packages in the files as this `VERSION`, and pin the deployments in the files to it")
}

// LoadStored reads files whose documents may be stored already, and so may have values that no cluster
// can run.
func LoadStored(ctx context.Context, env *cli.Env, files []string) (Manifests, error) {
	return commands{env}.loadManifests(ctx, Source{Files: files}, true, nil)
}

// LoadSource is load for a command that may ask no server. It also reports the mistakes that the files show by themselves.
func LoadSource(ctx context.Context, env *cli.Env, s Source, stored bool) (Manifests, error) {
	p := commands{env}

	set, err := p.load(ctx, s, stored)
	if err == nil {
		err = p.Allowing(ctx, &set.allowed, func() error { return set.allowed.Refuse(model.CodeInvalid, manifest.MisspelledFields(set.unknown)...) })
	}
	if err == nil {
		err = p.tellMistakes(set.Functions.Problems(), s.Strict)
	}
	return set, err
}

// load reads a whole source. Modules that it names by a path get their real URLs only from moduleFiles.Locate.
func (p commands) load(ctx context.Context, s Source, stored bool) (Manifests, error) {
	var modules *moduleFiles
	if p.Getenv(aside.Variable) == "" { // a client of the API may not name files of the node
		modules = &moduleFiles{}
	}
	set, err := p.loadManifests(ctx, s, stored, modules)
	p.EndWarnings()
	set.allowed = s.Allowed
	return set, err
}

// tellMistakes warns about content that is valid but probably unintended. With strict it refuses
// the problems that are marked as mistakes.
func (p commands) tellMistakes(problems []model.Problem, strict bool) error {
	var refused []model.Problem
	for _, problem := range problems {
		if strict && problem.Mistake {
			refused = append(refused, problem)
		} else {
			p.Warn(problem.Path, problem.Message)
		}
	}
	return model.Invalid(refused)
}

// TellNamed is tellMistakes for functions that a deployment names but its package lacks, when the
// package is stored and not in the files.
func TellNamed(ctx context.Context, env *cli.Env, c manifest.Stored, functions manifest.FunctionChecker, strict bool) error {
	p := commands{env}

	err := p.tellMistakes(functions.StoredProblems(ctx, c), strict)
	p.EndWarnings()
	return err
}

// WarnIneffective warns about fields that have no effect. It is for commands that ask no server,
// whose response would carry the warning.
func WarnIneffective(env *cli.Env, set Manifests) {
	for i := range set.Clusters {
		env.Warn("cluster/"+set.Clusters[i].Name, set.Clusters[i].Ineffective()...)
	}
	for i := range set.Packages {
		env.Warn("package/"+set.Packages[i].Name, set.Packages[i].Ineffective()...)
	}
	for i := range set.Deployments {
		env.Warn("deployment/"+set.Deployments[i].Key, set.Deployments[i].Ineffective()...)
	}
}
