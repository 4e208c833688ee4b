package main

import (
	"net/url"

	"github.com/spf13/cobra"
)

func (p *program) clusterCommand() *cobra.Command {
	cmd := group(&cobra.Command{
		Use:   "cluster",
		Short: "Manage the control plane's own nodes",
		Example: `  oprc-pm cluster members
  oprc-pm cluster health`,
	})
	cmd.AddCommand(p.clusterMembersCommand(), p.clusterHealthCommand(), p.clusterKeyringCommand(), p.clusterJoinCommand(), p.clusterLeaveCommand(),
		p.clusterRemoveCommand(), p.clusterTransferCommand(), p.clusterRecoverCommand(), p.clusterRejoinCommand(), p.clusterRebuildCommand(), p.clusterCompactCommand(), p.clusterLogLevelCommand(), p.clusterAcceptEtcdCommand(), p.snapshotCommand())
	return cmd
}

func (p *program) clusterMembersCommand() *cobra.Command {
	var output string
	cmd := p.clientFlags(&cobra.Command{
		Use:   "members",
		Short: "List the nodes with their roles, positions and digests",
		Long: `List the nodes of the control plane, as seen by the node that responds: the role of each,
whether it votes and is alive, the log index it has applied, and the digest of its
state. Nodes at the same index have the same digest.`,
		Example: `  oprc-pm cluster members
  oprc-pm cluster members -o json`,
		Args: usageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return p.printList(cmd.Context(), "members", url.Values{}, output)
		},
	})
	p.outputFlag(cmd, &output)
	return cmd
}
