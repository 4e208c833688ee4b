package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/aside"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

// source is the input of apply, diff, plan and rehearse: the files, and the flags that affect them.
type source struct {
	files  []string
	strict bool
	// images are the raw values of --image.
	images []string
	// locator, if not nil, makes loadDocuments replace the paths of modules by its URLs.
	locator *client.Client
}

// sourceFlags declares -f, --strict and --image.
func sourceFlags(cmd *cobra.Command, s *source) {
	cli.FileFlag(cmd, &s.files)
	cmd.Flags().BoolVar(&s.strict, "strict", false, "refuse unknown fields, unknown functions, and functions without an image or a module")
	cmd.Flags().StringArrayVar(&s.images, "image", nil, "`[FUNCTION=]IMAGE` for one function of the files, or for all that run in a container; may be repeated")
}

// loadSource reads a whole source, and reports likely mistakes in it. Modules that it names by a
// path get their real URLs only from moduleFiles.locate.
func (p commands) loadSource(ctx context.Context, s source, stored bool) (manifests, error) {
	o := loadOptions{strict: s.strict, stored: stored, images: s.images}
	if p.Getenv(aside.Variable) == "" { // a client of the API may not name files of the node
		o.modules = &moduleFiles{}
	}
	set, err := p.loadManifests(ctx, s.files, o)
	if err == nil {
		err = p.tellMistakes(set.functions.Problems(), s.strict)
	}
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
			p.WarnOfMistake(problem.Path, problem.Message)
		}
	}
	return model.Invalid(refused)
}

// tellNamed is tellMistakes for functions that a deployment names but its package lacks, when the
// package is stored and not in the files.
func (p commands) tellNamed(ctx context.Context, c manifest.Stored, functions manifest.Functions, strict bool) error {
	err := p.tellMistakes(functions.StoredProblems(ctx, c), strict)
	p.EndWarnings()
	return err
}

// warnIneffective warns about fields that have no effect. It is for commands that send no write,
// whose response would carry the warning.
func (p commands) warnIneffective(set manifests) {
	for i := range set.Clusters {
		for _, text := range set.Clusters[i].Ineffective() {
			p.Warn("cluster/"+set.Clusters[i].Name, text)
		}
	}
	for i := range set.Packages {
		for _, text := range set.Packages[i].Ineffective() {
			p.Warn("package/"+set.Packages[i].Name, text)
		}
	}
	for i := range set.Deployments {
		for _, text := range set.Deployments[i].Ineffective() {
			p.Warn("deployment/"+set.Deployments[i].Key, text)
		}
	}
}
