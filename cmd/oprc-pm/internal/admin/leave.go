package admin

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/crm/kube"
)

// leaveOptions are the flags of cluster leave.
type leaveOptions struct {
	force, ifScaledDown bool
	kubeconfig          string
}

func (p commands) clusterLeaveCommand() *cobra.Command {
	var o leaveOptions
	cmd := p.OwnerFlags(&cobra.Command{
		Use:   "leave",
		Short: "Remove a node from the control plane and stop it",
		Long: `Remove the node that --data-dir or --server names from the control plane. The node transfers
leadership, gives up its vote, finishes the requests in progress, and exits with 0. Its data
directory is kept. If you restart the node, it stays out until you add it back with
oprc-pm cluster join ADDR --data-dir DIR, where ADDR is the address of any other node.

A node can't leave if it is the last voter, or if the remaining reachable voters would
not be a majority.

--if-scaled-down is for the preStop hook of a StatefulSet. The node leaves only if the
set was scaled down below this pod, and joins again when the set is scaled up. The pod's
name is POD_NAME, or else the host name. Its service account needs the right to get its
StatefulSet.`,
		Example: `  oprc-pm cluster leave --data-dir /var/lib/oprc-pm
  oprc-pm cluster leave --if-scaled-down --timeout 10s`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return p.leave(cmd.Context(), o) },
	})
	flags := cmd.Flags()
	flags.BoolVar(&o.force, "force", false, forceHelp+"; the last voter only stops")
	flags.BoolVar(&o.ifScaledDown, "if-scaled-down", false, "leave only if the StatefulSet was scaled down below this pod")
	flags.StringVar(&o.kubeconfig, "kubeconfig", "", "kubeconfig `FILE` (default: the pod's service account)")
	return cmd
}

func (p commands) leave(ctx context.Context, o leaveOptions) error {
	switch {
	case len(p.Servers) != 1:
		return cli.Usagef("--server must name exactly the node that is to leave; on its machine, you can use --data-dir instead")
	case o.force && o.ifScaledDown:
		return cli.Usagef("--force and --if-scaled-down do not go together")
	case !o.ifScaledDown && o.kubeconfig != "":
		return cli.Usagef("--kubeconfig needs --if-scaled-down")
	case !o.ifScaledDown:
		return p.administer(ctx, []string{"leave"}, forceQuery(o.force), nil)
	}
	down, err := p.scaledDown(ctx, o.kubeconfig)
	if err != nil || !down {
		return err
	}
	return p.administer(ctx, []string{"leave"}, url.Values{"until_start": {"true"}}, nil)
}

// scaledDown asks Kubernetes whether the StatefulSet was scaled down below this pod. If not, it
// prints why the node stays.
func (p commands) scaledDown(ctx context.Context, kubeconfig string) (bool, error) {
	name := p.Getenv("POD_NAME")
	if name == "" {
		host, err := os.Hostname()
		if err != nil {
			return false, fmt.Errorf("find the pod's name (set POD_NAME): %w", err)
		}
		name = host
	}
	pod, ok := p.Pod(name)
	if !ok {
		return false, cli.Usagef("--if-scaled-down is for pods of a StatefulSet, and %q is not one; set POD_NAME if the pod has another name", name)
	}
	ctx, cancel := context.WithTimeout(ctx, p.Timeout)
	defer cancel()
	namespace, err := kube.Open(kube.Config{Kubeconfig: kubeconfig})
	if err != nil {
		return false, fmt.Errorf("ask Kubernetes for the replicas of %s: %w", pod.Set, err)
	}
	defer namespace.Close()
	down, replicas, err := namespace.ScaledDown(ctx, pod.Set, pod.Ordinal)
	if errors.Is(err, kube.ErrNotFound) { // the whole StatefulSet was deleted, and its pods follow
		p.Printf("the node stays: there is no StatefulSet %s any more\n", pod.Set)
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("ask Kubernetes for the replicas of %s: %w", pod.Set, err)
	}
	if !down {
		p.Printf("the node stays: StatefulSet %s (replicas: %d) was not scaled down below pod %s\n", pod.Set, replicas, pod.Pod)
	}
	return down, nil
}
