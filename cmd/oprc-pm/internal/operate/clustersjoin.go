package operate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/edge/agent"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
)

// tryTimeout limits the test of the URL that an agent will use.
const tryTimeout = 5 * time.Second

func (p commands) clustersJoinCommand() *cobra.Command {
	var asked model.JoinRequest
	var m kube.AgentManifests
	var revoke bool
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "join CLUSTER",
		Short: "Connect a site through an agent, and print the agent's manifests",
		Long: `Register a cluster if it is new, issue a token for its agent, and print the agent's
manifests for kubectl apply -f -. The agent dials out, so the site needs no open port, and
the control plane gets no credential of the site. The output holds the token, and a
NetworkPolicy that admits only the agent to the CRM.

A new cluster has weight 0: it gets only the deployments that name it or run everywhere.
For a registered cluster, the present token or direct connection stays until the new agent
has connected. No pod of a class restarts, and a frozen cluster stays frozen.

With --kubectl, the site makes its agent a cluster-admin. The control plane then owns that
whole Kubernetes, and its admins reach it with oprc-pm clusters kubeconfig. Only an admin
can join such a site. Replace a token with --token-only, and an agent with clusters upgrade.`,
		Example: `  oprc-pm clusters join edge-1 --namespace oaas | kubectl --context edge-1 apply -f -
  oprc-pm clusters join edge-2 --namespace oaas --label tier=edge --public-url https://pm.example.com > edge-2.yaml
  oprc-pm clusters join edge-1 --namespace oaas --window "Mon-Fri 01:00-05:00 Europe/Oslo" > edge-1.yaml
  oprc-pm clusters join edge-1 --replace | kubectl --context edge-1 apply -f -    # a new machine, with its objects
  oprc-pm clusters join edge-1 --token-only | kubectl --context edge-1 apply -f -
  oprc-pm clusters join edge-1 --revoke`,
		Args:              cli.UsageArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: show.CompleteNames(p.Env, client.Clusters),
		RunE: func(cmd *cobra.Command, args []string) error {
			isGiven := func(flags ...string) bool { return slices.ContainsFunc(flags, cmd.Flags().Changed) }
			shapesAgent := isGiven("namespace", "crm-url", "image", "public-url", "no-volume", "no-priority", "no-network-policy", "replace", "restore")
			switch {
			case revoke && (shapesAgent || isGiven("label", "environment", "window", "protected", "kubectl", "token-only")):
				return cli.Usagef("--revoke prints no manifests, and takes none of their flags")
			case asked.Restore && !asked.Replace:
				return cli.Usagef("--restore is for a new machine, and needs --replace; for a lost disk, use oprc-pm objects restore --from-backup lost")
			case m.TokenOnly && shapesAgent:
				return cli.Usagef("--token-only leaves the agent as it is, and takes none of the flags that describe it")
			}
			m.Cluster, m.Kubectl = args[0], asked.Kubectl
			asked.StartEmpty = isGiven("restore") && !asked.Restore
			return p.WithClient(func(c *client.Client) error {
				if revoke {
					return p.revokeAgent(cmd.Context(), c, m.Cluster)
				}
				return p.join(cmd.Context(), c, asked, m)
			})
		},
	})
	f := cmd.Flags()
	f.StringVar(&asked.Namespace, "namespace", "", "`NAMESPACE` of the CRM, where the agent runs too (default: that of the registered cluster)")
	f.StringToStringVar(&asked.Labels, "label", nil, "`KEY=VALUE` for selectors and spreading; may be repeated")
	f.StringSliceVar(&asked.Environments, "environment", nil, "additional name that deployments can use to target the cluster; may be repeated")
	f.StringVar(&asked.Window, "window", "", "`WINDOW` in which running classes may change, such as \""+model.WindowExample+"\", or always, or never (default: the present one)")
	f.BoolVar(&asked.Protected, "protected", false, "place only protected deployments there (default: as it is, or as the other clusters of its environments)")
	f.StringVar(&m.CRMURL, "crm-url", agent.DefaultCRMURL, "`URL` of the CRM, as a pod in its namespace reaches it")
	f.StringVar(&m.Image, "image", "", "`IMAGE` of oprc-pm (default: the nodes' setting agents.image)")
	f.StringVar(&m.URL, "public-url", "", "`URL` at which the site reaches the control plane (default: the nodes' setting agents.url, else --server)")
	f.BoolVar(&m.NoVolume, "no-volume", false, "keep the agent's cache in an emptyDir, for a site without storage")
	f.BoolVar(&m.NoPriority, "no-priority", false, "omit the priority system-cluster-critical and its ResourceQuota; the kubelet then evicts the agent when the disk fills")
	f.BoolVar(&m.NoNetworkPolicy, "no-network-policy", false, "omit the NetworkPolicy that admits only the agent to the CRM; every pod can then make it run any image")
	f.BoolVar(&asked.Replace, "replace", false, "admit the agent although the cluster's units ran in another namespace or Kubernetes, and replace lost claims by empty ones")
	f.BoolVar(&asked.Restore, "restore", false, "with --replace: bring back the objects of each class on a volume, before the site gets its publications (default: true; after --revoke you must give true or false)")
	f.BoolVar(&asked.Kubectl, "kubectl", false, "consent to the admins' kubectl and Helm, by binding the agent to cluster-admin")
	f.BoolVar(&m.TokenOnly, "token-only", false, "print only the Secret with a new token, and the consent of --kubectl")
	f.BoolVar(&revoke, "revoke", false, "end the agent's token and its connection; the units keep running. On a terminal, it asks first")
	return cmd
}

func (p commands) revokeAgent(ctx context.Context, c *client.Client, cluster string) error {
	if p.IsInteractive() {
		p.Errorf("This locks cluster/%s out, until somebody with local access applies a new token there.\n", cluster)
		if !p.SaysYes() {
			return cli.Usagef("the agent of cluster/%s was not revoked", cluster)
		}
	}
	if err := c.RevokeAgent(ctx, cluster); err != nil {
		return fmt.Errorf("revoke the agent of cluster/%s: %w", cluster, err)
	}
	p.Printf("cluster/%s admits no agent until you join it again\n", cluster)
	return nil
}

// join asks for the defaults first, so that a mistake in the flags changes nothing.
func (p commands) join(ctx context.Context, c *client.Client, asked model.JoinRequest, m kube.AgentManifests) error {
	if _, err := agent.CRMAddr(m.CRMURL); err != nil {
		return cli.Usagef("--crm-url: %v", err)
	}
	if problem := model.ImageProblem(m.Image); m.Image != "" && problem != "" {
		return cli.Usagef("--image %s", problem)
	}
	if _, err := model.ParseWindow(asked.Window); err != nil {
		return cli.Usagef("--window %v", err)
	}
	if err := cli.RefuseEmptyLabels(asked.Labels); err != nil {
		return err
	}
	if m.TokenOnly {
		return p.replaceToken(ctx, c, asked, m)
	}
	defaults, err := c.JoinCluster(ctx, m.Cluster, asked, true)
	if err != nil {
		return fmt.Errorf("join cluster/%s: %w", m.Cluster, err)
	}
	chosen := cmp.Or(m.URL, defaults.URL)
	url, image := cmp.Or(chosen, p.Servers[0]), cmp.Or(m.Image, defaults.Image)
	switch loopback, err := agent.ValidateServerURL(url); {
	case chosen == "" && (loopback || err != nil):
		return cli.Usagef("a site can't use the address in --server: give the https:// URL at which it reaches the control plane with --public-url, or set agents.url on the nodes")
	case err != nil:
		return cli.Usagef("--public-url, or the nodes' setting agents.url: %v", err)
	case image == "":
		return cli.Usagef("the agent's image is not known: give an image of oprc-pm with --image, or set agents.image on the nodes")
	}
	trying, cancel := context.WithTimeout(ctx, tryTimeout)
	defer cancel()
	if err := agent.CheckReachable(trying, url, []byte(defaults.Authorities)); err != nil {
		p.Errorf("warning: an agent on this machine could not connect to %s: %v\n", url, err)
	}
	if defaults.HasConsented {
		p.Errorf("warning: these manifests replace the agent's image and flags, with no way back; through the tunnel, use --token-only or oprc-pm clusters upgrade\n")
	}
	if m.NoVolume {
		p.Errorf("warning: without a volume, a new pod of the agent has no modules while the site is offline, and no certificate authority that is newer than this join\n")
	}
	if m.NoNetworkPolicy, err = p.omitsPolicy(ctx, c, m); err != nil {
		return err
	}
	if m.JoinTicket, err = c.JoinCluster(ctx, m.Cluster, asked, false); err != nil {
		return fmt.Errorf("join cluster/%s: %w", m.Cluster, err)
	}
	p.tellJoined(m.Cluster, asked, m.JoinTicket)
	m.URL, m.Image = url, image
	p.Errorf("cluster/%s waits for its agent; oprc-pm get clusters shows when it has connected\n", m.Cluster)
	return m.Write(p.Out)
}

// omitsPolicy reports whether the manifests go without their NetworkPolicy. A direct connection must last until the agent
// has taken over: if it were cut and the agent failed to start, failover would move the cluster's units.
func (p commands) omitsPolicy(ctx context.Context, c *client.Client, m kube.AgentManifests) (bool, error) {
	if m.NoNetworkPolicy {
		return true, nil
	}
	cluster, err := c.GetCluster(ctx, m.Cluster)
	switch {
	case model.CodeOf(err) == model.CodeNotFound:
		return false, nil
	case err != nil:
		return false, fmt.Errorf("read cluster/%s: %w", m.Cluster, err)
	case model.IsSiteURL(cluster.BaseURL):
		return false, nil
	}
	p.Errorf("these manifests have no NetworkPolicy, which would cut the direct connection of cluster/%s; once its agent has connected, join it again to close the CRM's port\n", m.Cluster)
	return true, nil
}

func (p commands) replaceToken(ctx context.Context, c *client.Client, asked model.JoinRequest, m kube.AgentManifests) error {
	site, err := c.GetCluster(ctx, m.Cluster)
	if err == nil && !model.IsSiteURL(site.BaseURL) {
		return cli.Usagef("cluster/%s has no agent yet: join it without --token-only", m.Cluster)
	}
	if err == nil {
		m.JoinTicket, err = c.JoinCluster(ctx, m.Cluster, asked, false)
	}
	if err != nil {
		return fmt.Errorf("replace the token of cluster/%s: %w", m.Cluster, err)
	}
	p.tellJoined(m.Cluster, asked, m.JoinTicket)
	p.Errorf("cluster/%s keeps its old token until its agent reconnects with this Secret, within two minutes\n", m.Cluster)
	return m.Write(p.Out)
}

// tellJoined says what a join has done besides issuing the token, and what it has left undone.
func (p commands) tellJoined(cluster string, asked model.JoinRequest, ticket model.JoinTicket) {
	if ticket.EndsWaitingToken {
		p.Errorf("warning: no agent has used the token of the last join of cluster/%s, and that token has ended now; apply only these manifests\n", cluster)
	}
	if ticket.KeepsFreeze {
		p.Errorf("cluster/%s stays frozen; to end that, run oprc-pm clusters window %s --cluster %[1]s\n", cluster, shell.Quote(asked.Window))
	}
	p.tellRestores(cluster, asked, ticket.Restores)
	if ticket.Effects != nil {
		p.Tell(manifest.EffectLines(cluster, *ticket.Effects, true))
	}
}

// tellRestores says what the classes on volumes will have on a new machine.
func (p commands) tellRestores(cluster string, asked model.JoinRequest, restores *[]model.JoinRestore) {
	if restores == nil {
		if asked.Replace {
			p.Errorf("classes on volumes start empty on a new machine; oprc-pm objects restore brings their objects back later\n")
		}
		return
	}
	for _, r := range *restores {
		if r.Until.IsZero() {
			p.Errorf("warning: deployment/%s starts empty, because it has no scheduled backup of %s, or no guard there\n", cli.Cell(r.Deployment), cluster)
			continue
		}
		p.Errorf("deployment/%s gets its objects until %s (%s ago); once the agent has connected, this follows the restore: oprc-pm objects restore %s --cluster %s\n",
			cli.Cell(r.Deployment), r.Until.Local().Format("2006-01-02 15:04:05 MST"), cli.Age(p.Now(), &r.Until), cli.Cell(shell.Quote(r.Deployment)), cluster)
	}
}
