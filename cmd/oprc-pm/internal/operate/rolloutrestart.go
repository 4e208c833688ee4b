package operate

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/many"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/progress"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// restartOptions are the flags of rollout restart.
type restartOptions struct {
	functions, yes, ifDue bool
	choice                many.Choice
	wave                  int
	limit                 time.Duration
}

func (p commands) rolloutRestartCommand() *cobra.Command {
	var o restartOptions
	cmd := p.rolloutActionCommand(client.ActionRestart)
	cmd.Use, cmd.Short = "restart DEPLOYMENT...", "Restart functions, or data grids that are on volumes"
	cmd.Long = `With --functions, replace the pods of the functions in all clusters, so that they read
their Secrets again. This works for any class. An old pod serves until its successor is
ready, the data grids keep running, and no revision is made. If a cluster fails, the
others go on, and the command names it and exits with 1. With --wait it exits with 0 when
no old pod is left, and with 5 on timeout. Until then, keep the old password valid.

Without --functions, replace the pod of a data grid that is on a volume. Use this to pick
up the CRM's current image, to give the volume a guard, or when a shard failed to open.
The objects are unavailable for a few seconds, and for up to minutes more while each
shard compiles WebAssembly modules. A deployment with objects in memory is refused.
For a class at every site, name the sites. If a volume is known to have been full, the
command asks first, because the restart may delete the writes since then.

A new image of the data grid is pulled while the old pod serves, and backup.before_change
applies. If the data grid does not start with it, it gets its former image back.

With many clusters, the command restarts one after the other, or one and then a --wave at a
time. It waits until each one runs again, and calls the deployment's rollout.check there.
A cluster has failed after five minutes, fifteen with a new image, or the time of --wait.
The exit code is then 1. The command names frozen clusters, and asks first on a terminal.

` + many.WavesHelp + many.Help
	cmd.Example = `  # Rotate a password: change the Secret in each cluster, restart, then revoke the old one.
  kubectl -n oaas-1 create secret generic oaas.default.db --from-file=PASSWORD=new.txt --dry-run=client -o yaml | kubectl apply -f -
  oprc-pm rollout restart Record --functions --wait

  oprc-pm rollout restart Record
  oprc-pm rollout restart meter --cluster edge-1
  oprc-pm rollout restart meter -l region=north
  oprc-pm rollout restart meter --all-clusters --if-due --wave 10`
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
		case o.choice.IsMany() && len(args) > 1:
			return cli.Usagef("with many clusters, name one deployment")
		case o.wave < 1:
			return cli.Usagef("--wave must be at least 1")
		case o.wave > 1 && !o.choice.IsMany():
			return cli.Usagef("--wave needs many clusters, such as --all-clusters")
		case o.ifDue && o.functions:
			return cli.Usagef("--if-due is about the images of data grids, and does not go with --functions")
		case o.choice.IsMany():
			return p.WithClient(func(c *client.Client) error { return p.restartMany(cmd.Context(), c, args[0], o) })
		case o.functions:
			return p.WithClient(func(c *client.Client) error {
				return p.restartFunctions(cmd.Context(), c, args, o.choice.Cluster, o.limit)
			})
		case o.limit != 0 && o.choice.Cluster == "":
			return cli.Usagef("--wait needs --functions or --cluster")
		}
		return p.WithClient(func(c *client.Client) error {
			for _, key := range args {
				if err := p.restartOne(cmd.Context(), c, key, o); err != nil {
					return err
				}
			}
			return nil
		})
	}
	cmd.Flags().IntVar(&o.wave, "wave", 1, "after the first cluster, restart this `NUMBER` of clusters at a time")
	cmd.Flags().BoolVar(&o.ifDue, "if-due", false, "restart a data grid only if it or its guard would get another image")
	cmd.Flags().StringVar(&o.choice.Cluster, "cluster", "", "restart only in the cluster with this `NAME`")
	o.choice.Flags(cmd)
	cmd.Flags().BoolVar(&o.functions, "functions", false, "replace the pods of the functions, and leave the data grids alone")
	cli.WaitFlag(cmd, &o.limit, "with --functions or --cluster, wait up to this long until the new pods run")
	cmd.Flags().BoolVarP(&o.yes, "yes", "y", false, "do not ask if a volume has been full, or if clusters are frozen")
	return cmd
}

// restartPlace is a deployment in one cluster.
type restartPlace struct{ key, cluster string }

func (r restartPlace) String() string {
	if r.cluster == "" {
		return "deployment/" + r.key
	}
	return "deployment/" + r.key + " in cluster " + r.cluster
}

// functionRestart follows the restart of the functions of some deployments.
type functionRestart struct {
	p commands
	c *client.Client
	// query names the cluster, if there is only one.
	query url.Values
	// refused holds the places that did not accept the restart. They would later look done, because
	// their old pods run well.
	refused map[restartPlace]bool
	// said holds the last line about each place.
	said map[restartPlace]string
	// waiting holds what each deployment waited for when a node last answered.
	waiting map[string][]string
}

func (p commands) restartFunctions(ctx context.Context, c *client.Client, keys []string, cluster string, limit time.Duration) (err error) {
	r := functionRestart{p: p, c: c, refused: map[restartPlace]bool{}, said: map[restartPlace]string{}, waiting: map[string][]string{}}
	if cluster != "" {
		r.query = url.Values{"cluster": {cluster}}
	}
	var failures []string
	for _, key := range keys {
		failed, err := r.begin(ctx, key)
		if err != nil {
			return fmt.Errorf("restart the functions of deployment/%s: %w", key, err)
		}
		failures = append(failures, failed...)
	}
	if limit != 0 {
		err = r.wait(ctx, keys, limit)
	}
	if len(failures) == 0 {
		return err
	}
	if err != nil {
		failures = append(failures, err.Error())
	}
	return many.Unchanged(errors.New("not all functions were restarted: " + strings.Join(failures, "; ")))
}

// begin asks for the restart, and returns why clusters did not accept it. The request may be sent
// twice, because a second restart does no harm.
func (r *functionRestart) begin(ctx context.Context, key string) (failures []string, _ error) {
	restart, err := client.DoAndDecode[model.FunctionRestart](ctx, r.c, client.Request{Method: http.MethodPost, Path: client.APIPath(client.Deployments, key, client.ActionRestartFunctions), Query: r.query})
	if err != nil {
		return nil, err
	}
	if restart.State == model.RestartNoPods {
		r.p.Printf("deployment/%s has no pods to restart: its functions are WebAssembly modules\n", key)
		return nil, nil
	}
	for _, one := range restart.Clusters {
		place := restartPlace{key, one.Cluster}
		r.said[place] = restartLine(place, one)
		r.p.Printf("%s\n", r.said[place])
		switch one.State {
		case model.RestartFailed:
			r.refused[place] = true
			failures = append(failures, place.String()+": "+one.Message)
		case model.RestartUnderWay:
			r.waiting[key] = append(r.waiting[key], r.said[place])
		}
	}
	return failures, nil
}

func (r *functionRestart) wait(ctx context.Context, keys []string, limit time.Duration) error {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, progress.ErrWaitOver)
	defer cancel()
	for polls := 0; ; polls++ {
		var open []string
		for _, key := range keys {
			if len(r.waiting[key]) == 0 {
				continue
			}
			// Nodes keep nothing about a restart, so any node can answer, also after an outage.
			err := r.look(ctx, key)
			switch {
			case err == nil, ctx.Err() != nil:
			case slices.Contains([]model.Code{model.CodeUnavailable, model.CodeUnknownOutcome, model.CodeThrottled}, model.CodeOf(err)):
				r.say(restartPlace{}, "note: "+cli.Message(err.Error())+"; trying again")
				open = append(open, err.Error())
			default:
				return fmt.Errorf("wait for deployment/%s: %w", key, err)
			}
			open = append(open, r.waiting[key]...)
		}
		switch {
		case len(open) == 0:
			return nil
		case wait.For(ctx, wait.Backoff(polls, 100*time.Millisecond, time.Second)):
		case errors.Is(context.Cause(ctx), progress.ErrWaitOver):
			// A line may end with a command to paste.
			return cli.Timeoutf("after %v old pods may still run: %s", limit, strings.Join(open, "\n"))
		default:
			return ctx.Err()
		}
	}
}

// look reads how far a deployment is. A cluster that can't tell now may be able to later.
func (r *functionRestart) look(ctx context.Context, key string) error {
	restart, err := client.Get[model.FunctionRestart](ctx, r.c, client.APIPath(client.Deployments, key, client.ActionRestartFunctions), r.query)
	if err != nil {
		return err
	}
	r.waiting[key] = nil
	for _, one := range restart.Clusters {
		place := restartPlace{key, one.Cluster}
		if r.refused[place] {
			continue
		}
		if one.State == model.RestartFailed {
			one.State = model.RestartUnderWay
		}
		line := restartLine(place, one)
		r.say(place, line)
		if one.State != model.RestartDone && one.State != model.RestartNoPods {
			r.waiting[key] = append(r.waiting[key], line)
		}
	}
	return nil
}

// say prints progress, unless it is the same as before.
func (r *functionRestart) say(place restartPlace, line string) {
	if r.said[place] != line {
		r.said[place] = line
		r.p.Errorf("%s\n", line)
	}
}

func restartLine(place restartPlace, one model.ClusterRestart) string {
	text := cli.Message(one.Message)
	switch {
	case one.State == model.RestartFailed:
		text = "not restarted"
	case one.State == model.RestartDone:
		text = "all pods are replaced"
	case one.State == model.RestartNoPods:
		text = "its functions have no pods"
	case text == "":
		text = "its functions are restarting"
	}
	return place.String() + ": " + text
}
