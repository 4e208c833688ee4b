package apply

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/progress"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/client/plans"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

// applyOptions are the flags of apply.
type applyOptions struct {
	Source
	dryRun string
	plans.ApplyOptions
	lose  bool
	prune pruneOptions
	wait  time.Duration
}

func (p commands) applyCommand() *cobra.Command {
	var o applyOptions
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "apply -f FILE|DIR|URL|-",
		Short: "Create or update clusters, packages and deployments from files",
		Long: `Create or update the resources in YAML or JSON files: first clusters, then packages in
dependency order, then deployments. Resources that already match are not written. The
server judges all files before it stores anything. A changed package and its deployments are
stored in one write, so a new image is rolled out under the policy in the same files.
So are the members of a group, which makes them one release. The command names each
deployment that changes with its package, also one that is not in the files.

--version stores the packages as an immutable version, and pins the deployments in the
files to it. No other deployment changes. If the files have only deployments, they are
pinned to the stored version. Without --version, a deployment keeps its pin, and apply
refuses files that would surprise you: a changed package that also reaches deployments
outside the files, or misses a pinned one in them, and a new deployment without a pin
beside pinned ones.

Two things are refused unless you use --force: a package that drops a deployed class
(with --force its deployments keep running unchanged), and a value that no cluster can
run, unless that value is already stored. To move a deployment to another package, use
--take-over or put both packages in the files. apply does not undo a pause, a cordon or
a drain: use resume or uncordon. It does end a rollback.

The server refuses the files if they add a mistake: a misspelt field, a function that is
unknown or has no image, a password in config, placement.clusters above the limit, the loss
of a checked method, a version that was rolled back, or a second data grid for a collection
in one cluster. A terminal asks. The refusal prints the --allow that overrides it.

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
  oprc-pm apply -f web.yml --dry-run=server
  oprc-pm apply -f thumbs.yml -f dev.yml --version 1.4.0 --image resize=resize:1.4 --wait
  oprc-pm apply -f deploy/examples --prune --yes
  oprc-pm apply --strict -f web.yml --image ghcr.io/me/web:1.4
  oprc-pm apply --strict -f web.yml --image Cart.add=ghcr.io/me/cart:1.4 --image Cart.total=ghcr.io/me/sums:2.0
  python -m app gen | oprc-pm apply --strict -f - --image ghcr.io/me/app:1`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return p.apply(cmd.Context(), o) },
	})
	SourceFlags(cmd, &o.Source)
	versionFlag(cmd, &o.Version)
	cmd.Flags().StringVar(&o.dryRun, "dry-run", "none", "none, client (validate the files, send nothing) or server (show what would change)")
	cmd.Flags().BoolVar(&o.Force, "force", false, "store packages even if they drop deployed classes, and values that no cluster can run")
	TakeOverFlag(cmd, &o.TakeOver)
	LoseObjectsFlag(cmd, &o.lose)
	pruneFlags(cmd, &o.prune)
	cli.WaitFlag(cmd, &o.wait, "wait up to this long until the clusters are healthy and the deployments are running")
	p.FixedCompletion(cmd, "dry-run", "none", "client", "server")
	return cmd
}

func (p commands) apply(ctx context.Context, o applyOptions) error {
	if message := model.VersionProblem(o.Version); o.Version != "" && message != "" {
		return cli.Usagef("--version %s", message)
	}
	switch o.dryRun {
	case "client":
		return p.validate(ctx, o)
	case "none", "server":
	default:
		return cli.Usagef("--dry-run must be none, client or server, is %q", o.dryRun)
	}
	set, err := p.load(ctx, o.Source, true)
	if err != nil {
		return err
	}
	return p.WithClient(func(c *client.Client) error {
		deletions, err := p.surplusOf(ctx, c, set, o.prune, o.dryRun == "server")
		if err != nil {
			return err
		}
		var applied Sent
		err = p.submit(ctx, c, set, deletions, o.ApplyOptions, func(s *submission) (err error) {
			p.adviseOnModules(ctx, c, set)
			if o.dryRun == "server" {
				return s.dryRun(ctx)
			}
			applied, err = s.apply(ctx)
			return err
		})
		if err != nil || o.dryRun == "server" {
			return err
		}
		if err := p.tellStakes(ctx, c, &applied, o.lose); err != nil || o.wait == 0 {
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

// validate checks the files without a server. It can't tell a new mistake from a stored one, so it refuses only
// misspelt fields, which are never stored.
func (p commands) validate(ctx context.Context, o applyOptions) error {
	set, err := LoadSource(ctx, p.Env, o.Source, o.Force)
	if err != nil {
		return err
	}
	WarnIneffective(p.Env, set)
	for _, password := range set.SuspectedCredentials(ctx, nil) {
		p.Warn(password.Path, password.Problem().Message)
	}
	p.EndWarnings()
	set.Each(func(kind, name string) { p.Printf("%s/%s valid (dry run)\n", kind, name) })
	return nil
}

// submit calls use with the submission of a set.
func (p commands) submit(ctx context.Context, c *client.Client, set Manifests, deletions []manifest.Deletion, o plans.ApplyOptions, use func(*submission) error) (err error) {
	if err := set.Modules.Locate(ctx, c); err != nil {
		return err
	}
	documents, err := set.documents()
	defer func() { err = errors.Join(err, documents.Close()) }()
	if err != nil {
		return err
	}
	o.Allowed = set.allowed
	return use(p.newSubmission(c, documents, deletions, o))
}

// Send stores a set and prints the result for each document.
func Send(ctx context.Context, env *cli.Env, c *client.Client, set Manifests) (done Sent, _ error) {
	err := commands{env}.submit(ctx, c, set, nil, plans.ApplyOptions{}, func(s *submission) (err error) {
		done, err = s.apply(ctx)
		return err
	})
	return done, err
}
