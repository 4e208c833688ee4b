package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/internal/manifest/export"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

func (p commands) diffCommand() *cobra.Command {
	var from Source
	var take bool
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "diff -f FILE|DIR|-",
		Short: "Show what apply would change",
		Long: `Compare the files with what the server stores, as YAML, ignoring the fields that the
server adds. The command exits with 0 if apply would change nothing, and with 1 if it
would change something. It also names each deployment that is not in the files, but would
change with its package, or would come to a cluster or leave it, and each freeze that would end.`,
		Example: `  oprc-pm diff -f deploy/examples/echo.yml
  oprc-pm diff -f deploy/examples || oprc-pm apply -f deploy/examples`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return p.diff(cmd.Context(), from, take) },
	})
	SourceFlags(cmd, &from)
	TakeOverFlag(cmd, &take)
	return cmd
}

func (p commands) diff(ctx context.Context, from Source, take bool) (err error) {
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
	if err := p.tellMistakes(set.functions.Problems(), from.Strict); err != nil {
		return err
	}
	p.EndWarnings()
	if err := CheckRunnable(ctx, p.Env, c, Manifests{Set: manifest.Set{Doubts: set.doubts}, Modules: set.modules}); err != nil {
		return err
	}
	if err := TellNamed(ctx, p.Env, c, set.functions, from.Strict); err != nil {
		return err
	}
	d := &difference{p: p, c: c, changed: map[string]bool{}, targets: serverTargets(ctx, c), done: p.NewCounter("compared")}
	defer d.done.Clear()
	batches := 0
	var last Manifests
	if err := eachBatch(set.Documents, func(part Manifests) error {
		part.TakeOver = take
		batches, last = batches+1, part
		return d.compare(ctx, part)
	}); err != nil {
		return err
	}
	if len(d.changed) == 0 {
		return nil
	}
	// A deployment that was rolled back differs from its file.
	described := func(key string) bool { return d.changed[export.Label(storage.KindDeployment, key)] }
	for _, pkg := range d.updated {
		if err := p.tellRolledBack(ctx, c, pkg, set.images, described); err != nil {
			return err
		}
	}
	if batches == 1 {
		p.warnOfAllStakes(ctx, c, last)
	} else if err := d.stakes(ctx, set.Documents); err != nil {
		return err
	}
	return cli.ExitWith(cli.ExitFailure, cli.ErrSilent)
}

// difference prints how documents differ from what the server holds.
type difference struct {
	p commands
	c *client.Client
	// changed holds the KIND/NAME of each document that differs.
	changed map[string]bool
	// updated lists the changed packages that already exist on the server.
	updated []string
	// targets are the clusters that deployments may name.
	targets *manifest.Targets
	done    *cli.Counter
}

func (d *difference) compare(ctx context.Context, part Manifests) error {
	// The caller also sees what this carries over, because the slices are shared.
	if err := KeepSwitches(ctx, d.p.Env, d.c, &part); err != nil {
		return err
	}
	WarnOfTargets(d.p.Env, part, d.targets)
	for _, cluster := range part.Clusters {
		if err := compareWith(ctx, d, storage.KindCluster, client.Resource(client.Clusters, cluster.Name), cluster.Name, cluster, model.ParseCluster, manifest.EncodeCluster); err != nil {
			return err
		}
	}
	isSame := func(c model.Cluster) bool { return !d.changed[export.Label(storage.KindCluster, c.Name)] }
	d.p.TellEffects(ctx, d.c, slices.DeleteFunc(slices.Clone(part.Clusters), isSame))
	for _, pkg := range part.Packages {
		if err := compareWith(ctx, d, storage.KindPackage, client.Resource(client.Packages, pkg.Name), pkg.Name, pkg, model.ParsePackage, model.EncodePackage); err != nil {
			return err
		}
	}
	for _, dep := range part.Deployments {
		if err := d.compareDeployment(ctx, dep); err != nil {
			return err
		}
	}
	return nil
}

// compareDeployment also warns if a file ends a rollback. The package may still have the bad version, and then
// no line of the difference shows that version.
func (d *difference) compareDeployment(ctx context.Context, wanted model.Deployment) error {
	var present model.Deployment
	parse := func(raw []byte) (_ model.Deployment, err error) {
		present, err = model.ParseDeployment(raw)
		return present, err
	}
	if err := compareWith(ctx, d, storage.KindDeployment, client.Resource(client.Deployments, wanted.Key), wanted.Key, wanted, parse, model.EncodeDeployment); err != nil {
		return err
	}
	if present.PinnedTo() != 0 && wanted.PinnedTo() == 0 {
		d.p.Warn("deployment/"+wanted.Key, fmt.Sprintf("was rolled back to revision %d, and apply would end that. "+
			"If the files or the package still have the bad version, it is released again", present.PinnedTo()))
	}
	return nil
}

// compareWith prints how one document differs from the one at path.
func compareWith[T any](ctx context.Context, d *difference, kind storage.Kind, path, name string, wanted T, parse func([]byte) (T, error), encode func(T) ([]byte, error)) error {
	label := export.Label(kind, name)
	before, err := serverForm(ctx, d.c, path, parse, encode)
	if err != nil {
		return fmt.Errorf("read %s: %w", label, err)
	}
	after, err := manifest.Text(wanted, encode)
	if err != nil {
		return err
	}
	d.done.Add()
	if text := manifest.Diff("server/"+label, "file/"+label, before, after); text != "" {
		d.done.Clear()
		d.p.Printf("%s", text)
		d.changed[label] = true
		if kind == storage.KindPackage && before != "" {
			d.updated = append(d.updated, name)
		}
	}
	return nil
}

// stakes warns about objects that the changes would lose, for sets that are too large to plan as a
// whole. Each package is planned with its deployments.
func (d *difference) stakes(ctx context.Context, set *export.Documents) error {
	var part Manifests
	together := map[string]bool{}
	look := func() error {
		err := set.Select(storage.KindDeployment, func(_ string, needs []string) bool { return together[needs[0]] }, func(name string, text []byte) error {
			return part.Decode(storage.KindDeployment, name, text)
		})
		if err == nil {
			d.p.warnOfAllStakes(ctx, d.c, part)
		}
		part = Manifests{}
		clear(together)
		return err
	}
	isChanged := func(kind storage.Kind, name string) bool { return d.changed[export.Label(kind, name)] }
	err := set.Select(storage.KindPackage, func(name string, _ []string) bool { return isChanged(storage.KindPackage, name) }, func(name string, text []byte) error {
		together[name] = true
		if err := part.Decode(storage.KindPackage, name, text); err != nil || len(part.Packages) < batchDocuments {
			return err
		}
		return look()
	})
	if err == nil && len(part.Packages) > 0 {
		err = look()
	}
	if err != nil {
		return err
	}
	err = set.Select(storage.KindDeployment, func(name string, needs []string) bool {
		return isChanged(storage.KindDeployment, name) && !isChanged(storage.KindPackage, needs[0])
	}, func(name string, text []byte) error {
		if err := part.Decode(storage.KindDeployment, name, text); err != nil || len(part.Deployments) < batchDocuments {
			return err
		}
		return look()
	})
	if err == nil && len(part.Deployments) > 0 {
		err = look()
	}
	return err
}

// serverForm returns the user-written part of a stored document as YAML, or "" if the document does
// not exist.
func serverForm[T any](ctx context.Context, c *client.Client, path string, parse func([]byte) (T, error), encode func(T) ([]byte, error)) (string, error) {
	raw, _, err := c.GetRaw(ctx, path, nil)
	if client.NotFound(err) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	v, err := parse(raw)
	if err != nil {
		return "", err
	}
	return manifest.Text(v, encode)
}
