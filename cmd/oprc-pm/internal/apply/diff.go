package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/client/plans"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/internal/manifest/export"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

func (p commands) diffCommand() *cobra.Command {
	var from Source
	var o plans.ApplyOptions
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "diff -f FILE|DIR|-",
		Short: "Show what apply would change",
		Long: `Compare the files with what the server stores, as YAML, ignoring the fields that the
server adds. The command exits with 0 if apply would change nothing, and with 1 if it
would change something. It also names each deployment that is not in the files, but would
change with its package, or would come to a cluster or leave it, and each freeze that would end.
It refuses the mistakes that apply would refuse.`,
		Example: `  oprc-pm diff -f deploy/examples/echo.yml
  oprc-pm diff -f deploy/examples || oprc-pm apply -f deploy/examples`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return p.diff(cmd.Context(), from, o) },
	})
	SourceFlags(cmd, &from)
	versionFlag(cmd, &o.Version)
	TakeOverFlag(cmd, &o.TakeOver)
	return cmd
}

func (p commands) diff(ctx context.Context, from Source, o plans.ApplyOptions) (err error) {
	c, err := p.Client()
	if err != nil {
		return err
	}
	defer c.Close()
	from.locator = c
	set, err := LoadDocuments(ctx, p.Env, from)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, set.Close()) }()
	p.EndWarnings()
	if err := CheckRunnable(ctx, p.Env, c, Manifests{Set: manifest.Set{UnrunnableDocuments: set.doubts}, Modules: set.modules}); err != nil {
		return err
	}
	set.modules = nil // they have their URLs
	// It also shows a change that apply would make only with --force.
	o.Force, o.Allowed = true, from.Allowed
	s := p.newSubmission(c, set, nil, o)
	answers, err := s.preview(ctx, manifest.DetailDiffs)
	if model.CodeOf(err) == model.CodeForbidden {
		p.Errorf("warning: can't tell whether apply would accept the files, or what else they would change: %s\n", cli.Message(err.Error()))
		if err := from.Allowed.Refuse(model.CodeInvalid, manifest.MisspelledFields(set.unknown)...); err != nil {
			return err
		}
		return p.diffAsViewer(ctx, c, set, o.Version)
	}
	if err = errors.Join(err, s.tellPreview(ctx, answers)); err != nil {
		return err
	}
	differs := false
	for _, answer := range answers {
		for i := range answer.Items {
			t := &answer.Items[i]
			if t.Kind == manifest.KindRuntimeState {
				continue // CRMs keep changing those
			}
			p.Printf("%s", t.Diff)
			differs = differs || t.IsChange()
			if t.UnpinnedRevision != 0 {
				p.Warn(t.ID(), fmt.Sprintf("was rolled back to revision %d, and apply would end that", t.UnpinnedRevision))
			}
		}
	}
	p.EndWarnings()
	p.warnOfAllStakes(plansIn(answers))
	return cli.ExitIf(differs, cli.ExitFailure)
}

// diffAsViewer compares one document after the other, for a caller who may read them but make no dry run.
func (p commands) diffAsViewer(ctx context.Context, c *client.Client, set *LoadedDocuments, version string) error {
	differs := false
	for _, kind := range []storage.Kind{storage.KindCluster, storage.KindPackage, storage.KindDeployment} {
		err := set.Each(kind, func(name string, text []byte) error {
			one := Manifests{TakeOver: true}
			if err := one.Decode(kind, name, text); err != nil {
				return err
			}
			if err := KeepSwitches(ctx, p.Env, c, &one); err != nil {
				return err
			}
			diff, err := diffOfOne(ctx, c, export.Label(kind, name), one.Set, version)
			p.Printf("%s", diff)
			differs = differs || diff != ""
			return err
		})
		if err != nil {
			return err
		}
	}
	return cli.ExitIf(differs, cli.ExitFailure)
}

func diffOfOne(ctx context.Context, c *client.Client, id string, one manifest.Set, version string) (string, error) {
	kind, name, _ := strings.Cut(id, "/")
	stored, _, err := c.GetRaw(ctx, client.APIPath(kind+"s", name), nil)
	if err != nil && !client.IsNotFound(err) {
		return "", fmt.Errorf("read %s: %w", id, err)
	}
	names := [2]string{"server/" + id, "file/" + id}
	switch kind {
	case manifest.KindCluster:
		present, _ := model.ParseCluster(stored) // a new one has nothing to inherit
		one.Clusters[0].InheritProtection(&present)
		return manifest.DiffOf(names, stored, one.Clusters[0], model.ParseCluster, manifest.EncodeCluster)
	case manifest.KindPackage:
		pkg := one.Packages[0].WithStoredSwitches()
		if version != "" {
			pkg.Version = &version
		}
		return manifest.DiffOf(names, stored, pkg, model.ParsePackage, model.EncodePackage)
	}
	present, _ := model.ParseDeployment(stored)
	one.Deployments[0].PackageVersion = cmp.Or(version, one.Deployments[0].PackageVersion)
	one.Deployments[0].Inherit(&present)
	return manifest.DiffOf(names, stored, one.Deployments[0], model.ParseDeployment, model.EncodeDeployment)
}
