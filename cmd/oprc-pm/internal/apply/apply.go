package apply

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/progress"
	"github.com/oprc/oprc-pm/internal/client"
)

// applyOptions are the flags of apply.
type applyOptions struct {
	Source
	dryRun string
	force  bool
	take   bool
	lose   bool
	prune  pruneOptions
	wait   time.Duration
}

func (p commands) applyCommand() *cobra.Command {
	var o applyOptions
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "apply -f FILE|DIR|URL|-",
		Short: "Create or update clusters, packages and deployments from files",
		Long: `Create or update the resources in YAML or JSON files: first clusters, then packages in
dependency order, then deployments. Resources that already match stay unchanged. All
files are validated before anything is sent. A changed package and its deployments are
stored in one write, so a new image is rolled out under the policy in the same files.
So are the members of a group, which makes them one release. The command names each
deployment that changes with its package, also one that is not in the files.

Two things are refused unless you use --force: a package that drops a deployed class
(with --force its deployments keep running unchanged), and a value that no cluster can
run, unless that value is already stored. To move a deployment to another package, use
--take-over or put both packages in the files. apply does not undo a pause, a cordon or
a drain: use resume or uncordon. It does end a rollback. If the files still have the version
that was rolled back, it warns; with --strict it refuses them, and stores nothing.

A wasm_module_url without a scheme, such as ./dist/counter.wasm, is the path of a
WebAssembly module: relative to the file, or to the working directory for standard input.
apply uploads the module unless the control plane has it, and stores the URL of its hash.
A dry run uploads nothing. A file from a URL may name no path.

--image replaces the image in the files, for example with one that a pipeline just built.
--image IMAGE applies to every function that runs in a container. --image FUNCTION=IMAGE
applies to one function and takes precedence. Deployments that list functions get the
new image too. An image in env_overrides stays, and a warning names it.

If a change would delete data grids and the objects in them, it waits until you allow it
with --lose-objects, here or on rollout resume. To keep the objects, run objects export
before, and objects import when the rollout is complete.

--prune deletes deployments that belong to the packages in the files but are not in the
files themselves. --prune-tag does the same for packages with that tag, and deletes their
deployments too. Without --yes they are only listed.

With --wait the command first waits until each cluster that it changed is healthy, because
deployments may need it. If a cluster is not healthy in time, the command says why. Then
it waits until the rollouts are complete, with their soaks and checks, and the old version
no longer answers. That includes other deployments that a changed package rolls out. It
exits with 0 then, with 1 if one is down, failed to roll out or was rolled back, with 6 if
one waits for an approval, and with 5 on timeout. If a Secret is missing, it prints the
command that creates it, and keeps waiting.`,
		Example: `  oprc-pm apply -f deploy/examples/echo.yml
  oprc-pm apply -f deploy/examples --wait=2m
  oprc-pm apply -f shop.yml --dry-run=server
  oprc-pm apply -f deploy/examples --prune --yes
  oprc-pm apply --strict -f shop.yml --image ghcr.io/me/shop:1.4
  oprc-pm apply --strict -f shop.yml --image Cart.add=ghcr.io/me/cart:1.4 --image Cart.total=ghcr.io/me/sums:2.0
  python -m app gen | oprc-pm apply --strict -f - --image ghcr.io/me/app:1`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return p.apply(cmd.Context(), o) },
	})
	SourceFlags(cmd, &o.Source)
	cmd.Flags().StringVar(&o.dryRun, "dry-run", "none", "none, client (validate the files, send nothing) or server (show what would change)")
	cmd.Flags().BoolVar(&o.force, "force", false, "store packages even if they drop deployed classes, and values that no cluster can run")
	TakeOverFlag(cmd, &o.take)
	LoseObjectsFlag(cmd, &o.lose)
	pruneFlags(cmd, &o.prune)
	cli.WaitFlag(cmd, &o.wait, "wait up to this long until the clusters are healthy and the deployments are running")
	cli.FixedCompletion(cmd, "dry-run", "none", "client", "server")
	return cmd
}

func (p commands) apply(ctx context.Context, o applyOptions) error {
	switch o.dryRun {
	case "none", "client", "server":
	default:
		return cli.Usagef("--dry-run must be none, client or server, is %q", o.dryRun)
	}
	set, err := LoadSource(ctx, p.Env, o.Source, o.force || o.dryRun != "client")
	if err != nil {
		return err
	}
	if o.dryRun != "none" {
		WarnIneffective(p.Env, set)
	}
	p.EndWarnings()
	p.hintAtSecrets(set)
	set.Force, set.TakeOver = o.force, o.take
	if o.dryRun == "client" {
		set.Each(func(kind, name string) { p.Printf("%s/%s valid (dry run)\n", kind, name) })
		return nil
	}
	return p.WithClient(func(c *client.Client) error {
		if err := CheckRunnable(ctx, p.Env, c, set); err != nil {
			return err
		}
		if err := set.Modules.Locate(ctx, c); err != nil {
			return err
		}
		if err := TellNamed(ctx, p.Env, c, set.Functions, o.Strict); err != nil {
			return err
		}
		p.adviseOnModules(ctx, c, set)
		set.switches = newSwitches(set.Set)
		if err := KeepSwitches(ctx, p.Env, c, &set); err != nil {
			return err
		}
		if err := p.tellUndone(ctx, c, set, o.Strict); err != nil {
			return err
		}
		surplus, err := p.surplusOf(ctx, c, set, o.prune, o.dryRun == "server")
		if err != nil {
			return err
		}
		set.pruned = surplus.deployments
		if o.Strict {
			if err := refuseLostChecks(ctx, c, set); err != nil {
				return err
			}
		}
		if o.dryRun == "server" {
			WarnOfTargets(p.Env, set, serverTargets(ctx, c))
			p.TellEffects(ctx, c, set.Clusters)
			return p.dryRunManifests(ctx, c, set)
		}
		applied, err := Send(ctx, p.Env, c, set)
		p.EndWarnings()
		if err != nil {
			return err
		}
		if err := p.deleteSurplus(ctx, c, surplus); err != nil {
			return err
		}
		if err := TellStakes(ctx, p.Env, c, applied.Deployments, o.lose); err != nil || o.wait == 0 {
			return err
		}
		ctx, cancel := context.WithTimeoutCause(ctx, o.wait, progress.ErrWaitOver) // one timeout for all of them
		defer cancel()
		for _, name := range applied.clusters {
			if err := progress.WaitHealthy(ctx, p.Env, c, name, o.wait); err != nil {
				return err
			}
		}
		return progress.WaitRunning(ctx, p.Env, c, append(applied.Deployments, applied.followers...), o.wait)
	})
}

// Sent is the result of applying a set.
type Sent struct {
	// clusters that were created or changed. An unchanged cluster may have been down for a long
	// time, which has nothing to do with this file.
	clusters    []string
	Deployments []progress.Applied
	// followers are the deployments outside the files that change with their package.
	followers []progress.Applied
}

// Send sends a set and prints the result for each document. It stops at the first
// failure, because later documents may depend on the failed one.
func Send(ctx context.Context, env *cli.Env, c *client.Client, set Manifests) (done Sent, err error) {
	p := commands{env}

	if err := p.uploadModules(ctx, c, set.Modules); err != nil {
		return done, err
	}
	writes := p.NewClusterWrites()
	defer writes.End()
	for _, cluster := range set.Clusters {
		result, err := p.putCluster(ctx, c, cluster, set)
		if err != nil {
			return done, fmt.Errorf("apply cluster/%s: %w", cluster.Name, err)
		}
		writes.Print(cluster.Name, result)
		if result.Status != "unchanged" {
			done.clusters = append(done.clusters, cluster.Name)
		}
	}
	a := newApplication(p, c, set)
	for _, pkg := range set.Packages {
		if err := a.applyPackage(ctx, pkg); err != nil {
			return done, err
		}
	}
	for _, d := range set.Deployments {
		result, err := a.applyDeployment(ctx, d)
		if err != nil {
			return done, err
		}
		done.Deployments = append(done.Deployments, progress.Applied{
			Key: d.Key, Index: result.Index, Generation: result.Generation,
			Repackaged: a.changed[d.PackageName], Changed: result.Status != "unchanged",
		})
	}
	a.tellFollowers()
	for _, key := range slices.Sorted(maps.Keys(a.rolling)) {
		if generation, follows := a.generations[key]; follows {
			done.followers = append(done.followers, progress.Applied{Key: key, Index: a.index, Generation: generation, Repackaged: true})
		}
	}
	for _, state := range set.States {
		result, err := c.PutRuntimeState(ctx, state, client.WriteOptions{Project: set.projectOf(state.Project)})
		if err != nil {
			return done, fmt.Errorf("apply runtime-state/%s: %w", state.Key, err)
		}
		p.PrintWritten("runtime-state", state.Key, result)
	}
	return done, nil
}
