package operate

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

func (p commands) clustersCommand() *cobra.Command {
	cmd := cli.Group(&cobra.Command{
		Use:   "clusters",
		Short: "Connect and maintain sites, set windows, or print the Kubernetes rights for a cluster",
		Example: `  oprc-pm clusters join edge-1 --namespace oaas | kubectl --context edge-1 apply -f -
  oprc-pm clusters access oaas-1`,
	})
	cmd.AddCommand(p.clustersJoinCommand(), p.clustersKubeconfigCommand(), p.clustersProtectCommand(), p.clustersUpgradeCommand(), p.clustersWindowCommand(), p.clustersAccessCommand())
	return cmd
}

func (p commands) clustersAccessCommand() *cobra.Command {
	var namespace, account string
	var noPolicy bool
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "access CLUSTER",
		Short: "Print the Kubernetes rights needed to change a cluster's units in place",
		Long: `Print a Role and a RoleBinding for kubectl apply -f -. They grant only the rights that the
control plane needs in the namespace of a cluster's CRM. With this access it can change a
unit in place without losing objects, read the unit's state from its pods, and delete the
unit cleanly.

If the cluster's URL has the form SERVICE.NAMESPACE.svc, the nodes run in that Kubernetes.
The output then also has a NetworkPolicy that admits only them to the CRM.

The command changes nothing. On standard error it explains how to create a kubeconfig for
nodes that run outside that Kubernetes.`,
		Example: `  oprc-pm clusters access oaas-1 | kubectl --context oaas-1 apply -f -
  oprc-pm clusters access oaas-1 --namespace oaas --service-account control/oprc-pm`,
		Args:              cli.UsageArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: show.CompleteNames(p.Env, client.Clusters),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.WithClient(func(c *client.Client) error {
				cluster, err := c.GetCluster(cmd.Context(), args[0])
				if err != nil {
					return fmt.Errorf("read cluster/%s: %w", args[0], err)
				}
				p.printAccess(cluster, namespace, account, noPolicy)
				return nil
			})
		},
	})
	cmd.Flags().StringVar(&namespace, "namespace", "", "`NAMESPACE` of the CRM (default: the cluster's setting, else the namespace in its URL, else its name)")
	cmd.Flags().StringVar(&account, "service-account", "oprc-pm", "`NAME` or NAMESPACE/NAME of the service account that the control plane uses there")
	cmd.Flags().BoolVar(&noPolicy, "no-network-policy", false, "omit the NetworkPolicy that admits only the nodes to the CRM; every pod can then make it run any image")
	return cmd
}

// printAccess prints the Kubernetes objects to standard output, which is often piped to kubectl,
// and the instructions to standard error.
func (p commands) printAccess(cluster model.Cluster, namespace, account string, noPolicy bool) {
	_, inURL := crm.ServiceOf(cluster.BaseURL)
	namespace = cmp.Or(namespace, cli.Optional(cluster.Kubernetes).Namespace, inURL, cluster.Name)
	home, name, elsewhere := strings.Cut(account, "/")
	if !elsewhere {
		home, name = namespace, account
	}
	p.Printf("# What oprc-pm needs in the Kubernetes of cluster %s\n%s", cluster.Name, kube.RoleYAML(namespace, account))
	p.Errorf(`
Give these rights to kubectl apply -f - in the Kubernetes of %[1]s. Service account %[2]s/%[3]s
can then change units in namespace %[4]s.

Nodes that run there with this account need nothing else. Every other node needs a kubeconfig
in %[1]s/kubeconfig below its crm.secrets_dir, and reads it as soon as it is there. To make it,
with kubectl in the Kubernetes of %[1]s:

kubectl -n %[2]s create serviceaccount %[3]s
kubectl -n %[2]s apply -f - <<END
{apiVersion: v1, kind: Secret, type: kubernetes.io/service-account-token,
 metadata: {name: %[3]s-token, annotations: {kubernetes.io/service-account.name: %[3]s}}}
END
kubectl config view --minify --flatten --raw > kubeconfig
kubectl --kubeconfig kubeconfig config unset users
kubectl --kubeconfig kubeconfig config set-credentials %[3]s --token \
  "$(kubectl -n %[2]s get secret %[3]s-token -o go-template='{{.data.token|base64decode}}')"
kubectl --kubeconfig kubeconfig config set-context --current --user %[3]s --namespace %[4]s
`, cluster.Name, home, name, namespace)
	switch {
	case noPolicy, model.IsSiteURL(cluster.BaseURL): // a site has the policy of its agent
	case !isInsideKubernetes(cluster.BaseURL):
		p.Errorf("\nThe CRM's port stays open to every pod, because the cluster's URL does not show where the nodes run.\nSee Close the CRM's port in docs/security.md.\n")
	case elsewhere:
		p.Printf("---\n%s", kube.CRMNetworkPolicyYAML(cluster.Name, namespace, home))
	default:
		p.Printf("---\n%s", kube.CRMNetworkPolicyYAML(cluster.Name, namespace, ""))
		p.Errorf("\nThe NetworkPolicy admits pods with the label of the nodes from every namespace.\nTo admit only their own, name it with --service-account NAMESPACE/NAME.\n")
	}
}

// isInsideKubernetes reports whether only pods can resolve the host of a URL. A shorter name, such as crm or crm.dev, may
// also be that of a machine.
func isInsideKubernetes(baseURL string) bool {
	base, err := url.Parse(baseURL)
	if err != nil {
		return false
	}
	labels := strings.Split(base.Hostname(), ".")
	return len(labels) > 2 && labels[2] == "svc"
}
