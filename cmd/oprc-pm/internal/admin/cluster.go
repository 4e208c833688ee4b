package admin

import (
	"net/url"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
)

func (p commands) clusterCommand() *cobra.Command {
	cmd := cli.Group(&cobra.Command{
		Use:   "cluster",
		Short: "Manage the control plane's own nodes",
		Example: `  oprc-pm cluster members
  oprc-pm cluster health`,
	})
	cmd.AddCommand(p.clusterMembersCommand(), p.clusterHealthCommand(), p.clusterKeyringCommand(), p.clusterJoinCommand(), p.clusterLeaveCommand(),
		p.clusterRemoveCommand(), p.clusterTransferCommand(), p.clusterRecoverCommand(), p.clusterRejoinCommand(), p.clusterRebuildCommand(), p.clusterCompactCommand(), p.clusterLogLevelCommand(), p.pruneModulesCommand(), p.clusterAcceptEtcdCommand(), p.snapshotCommand())
	return cmd
}

func (p commands) clusterMembersCommand() *cobra.Command {
	var output string
	cmd := p.OwnerFlags(&cobra.Command{
		Use:   "members",
		Short: "List the nodes with their roles, positions and digests",
		Long: `List the nodes of the control plane, as seen by the node that responds: the role of each,
whether it votes and is alive, the log index it has applied, and the digest of its
state. Nodes at the same index have the same digest.`,
		Example: `  oprc-pm cluster members
  oprc-pm cluster members -o json`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return show.PrintList(cmd.Context(), p.Env, "members", url.Values{}, output)
		},
	})
	p.OutputFlag(cmd, &output)
	return cmd
}
