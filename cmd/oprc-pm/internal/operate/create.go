package operate

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/progress"
	"github.com/oprc/oprc-pm/internal/auth/secretfile"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

func (p commands) createCommand() *cobra.Command {
	cmd := cli.Group(&cobra.Command{
		Use:     "create",
		Short:   "Create a resource from flags, without a file",
		Example: `  oprc-pm create cluster edge-1 --url http://crm.edge-1:8088`,
	})
	cmd.AddCommand(p.createClusterCommand())
	return cmd
}

// clusterOptions are the flags of create cluster.
type clusterOptions struct {
	url, protocol  string
	labels         map[string]string
	environments   []string
	weight         uint32
	capacity       uint32
	maxConcurrency uint32
	retryAttempts  uint32
	callTimeout    time.Duration
	cordoned       bool
	protected      bool

	auth, username   string
	kubernetes       bool
	kubeNamespace    string
	kubeContext      string
	caFile           string
	serverName       string
	insecure         bool
	ignoreIfThere    bool
	given            func(flag string) bool
	waitUntilHealthy time.Duration
}

func (p commands) createClusterCommand() *cobra.Command {
	var o clusterOptions
	cmd := p.ServerFlags(&cobra.Command{ // here --ca-file is for the CRM
		Use:   "cluster NAME --url URL",
		Short: "Add a cluster that deployments can run in",
		Long: `Add a cluster: the address of its CRM, how to connect to it, and its settings for
placement. The change is replicated, so every node knows the cluster at once, and the
leader starts to probe it.

The protocol of the CRM, HTTP or gRPC, is detected automatically. With gRPC, units are
changed in place through the cluster's Kubernetes API. A node that runs in that Kubernetes
uses its pod's service account. Other nodes read crm.secrets_dir/NAME/kubeconfig as soon
as it exists. With --wait the command reports what is missing.

This command never sends or stores a secret. With --auth, each node looks up the token,
password or certificate by the cluster's name: in its settings (crm.clusters.NAME), in
crm.secrets_dir/NAME, or in CRM_NAME_TOKEN.`,
		Example: `  oprc-pm create cluster edge-1 --url http://crm.edge-1:8088 --wait
  oprc-pm create cluster edge-2 --url http://crm.edge-2:8088 --label zone=eu-1 --label tier=edge
  oprc-pm create cluster core --url https://crm.core:8088 --auth bearer --ca-file core-ca.pem --environment production
  oprc-pm create cluster lab --url http://10.0.0.7:8088 --capacity 20 --weight 50 --wait=30s`,
		Args: cli.UsageArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.given = cmd.Flags().Changed
			return p.createCluster(cmd.Context(), args[0], o)
		},
	})
	f := cmd.Flags()
	f.StringVar(&o.url, "url", "", "URL of the CRM, http:// or https://")
	f.StringVar(&o.protocol, "protocol", "", "http or grpc (default: detect it)")
	f.StringToStringVar(&o.labels, "label", nil, "`KEY=VALUE` for selectors and spreading; may be repeated")
	f.StringSliceVar(&o.environments, "environment", nil, "additional name that deployments can use to target the cluster; may be repeated")
	f.Uint32Var(&o.weight, "weight", model.DefaultWeight, "share of the load relative to other clusters; 0: only deployments that name this cluster")
	f.Uint32Var(&o.capacity, "capacity", 0, "maximum number of units to place there (default: what the CRM reports)")
	f.Uint32Var(&o.maxConcurrency, "max-concurrency", 0, "maximum number of concurrent calls (default: the nodes' setting)")
	f.Uint32Var(&o.retryAttempts, "retry-attempts", 0, "how often a read is retried (default: the nodes' setting)")
	f.DurationVar(&o.callTimeout, "call-timeout", 0, "timeout of one call to the CRM (default: the nodes' setting)")
	f.BoolVar(&o.protected, "protected", false, "place only protected deployments there (default: as the other clusters of its environments)")
	f.BoolVar(&o.cordoned, "cordoned", false, "place nothing there yet")
	f.StringVar(&o.auth, "auth", string(model.ClusterAuthNone), "none, bearer, basic or certificate")
	f.StringVar(&o.username, "username", "", "user name for basic authentication")
	f.StringVar(&o.caFile, "ca-file", "", "`FILE` with the CA certificates for the CRM, instead of the system's; for --server, use OPRC_CA_FILE")
	f.StringVar(&o.serverName, "server-name", "", "name expected in the CRM's certificate (default: the URL's host)")
	f.BoolVar(&o.insecure, "insecure", false, "do not verify the CRM's certificate")
	f.BoolVar(&o.kubernetes, "kubernetes", false, "require access to the cluster's Kubernetes (default: use it if available)")
	f.StringVar(&o.kubeNamespace, "kube-namespace", "", "namespace of the CRM, if neither the URL nor the kubeconfig gives it; implies --kubernetes")
	f.StringVar(&o.kubeContext, "kube-context", "", "context of the kubeconfig, if not its current one; implies --kubernetes")
	f.BoolVar(&o.ignoreIfThere, "ignore-existing", false, "if the cluster already exists, succeed and leave it unchanged")
	cli.WaitFlag(cmd, &o.waitUntilHealthy, "wait up to this long until the cluster is healthy")
	p.FixedCompletion(cmd, "protocol", string(model.ProtocolHTTP), string(model.ProtocolGRPC))
	p.FixedCompletion(cmd, "auth", "none", "bearer", "basic", "certificate")
	return cmd
}

// cluster builds the document from the flags. For flags that were not given, the server's defaults
// apply.
func (o clusterOptions) cluster(name string) (model.Cluster, error) {
	c := model.Cluster{
		Name: name, BaseURL: o.url, Protocol: model.ClusterProtocol(o.protocol), Labels: o.labels,
		Environments: o.environments, Cordoned: o.cordoned,
	}
	if o.given("protected") {
		c.Protected = &o.protected
	}
	for flag, field := range map[string]struct {
		value  *uint32
		target **uint32
	}{
		"weight": {&o.weight, &c.Weight}, "capacity": {&o.capacity, &c.Capacity},
		"max-concurrency": {&o.maxConcurrency, &c.MaxConcurrency}, "retry-attempts": {&o.retryAttempts, &c.RetryAttempts},
	} {
		if o.given(flag) {
			*field.target = field.value
		}
	}
	if o.given("call-timeout") {
		c.Timeout = new(model.Duration(o.callTimeout.String()))
	}
	if o.given("auth") || o.username != "" {
		c.Auth = &model.ClusterAuth{Type: model.ClusterAuthType(o.auth), Username: o.username}
	}
	tls := model.ClusterTLS{ServerName: o.serverName, Insecure: o.insecure}
	if o.caFile != "" {
		pem, err := os.ReadFile(o.caFile)
		if err != nil {
			return c, cli.Usagef("--ca-file: %v", err)
		}
		tls.CAPEM = string(secretfile.PEM(pem))
	}
	if tls != (model.ClusterTLS{}) {
		c.TLS = &tls
	}
	if o.kubernetes || o.kubeNamespace != "" || o.kubeContext != "" {
		c.Kubernetes = &model.ClusterKubernetes{Namespace: o.kubeNamespace, Context: o.kubeContext}
	}
	return c, nil
}

func (p commands) createCluster(ctx context.Context, name string, o clusterOptions) error {
	if o.url == "" {
		return cli.Usagef("--url URL is missing: give the address of the CRM")
	}
	if err := cli.RefuseEmptyLabels(o.labels); err != nil {
		return err
	}
	cluster, err := o.cluster(name)
	if err != nil {
		return err
	}
	return p.WithClient(func(c *client.Client) error {
		result, err := c.CreateCluster(ctx, cluster, client.WriteOptions{})
		switch {
		case model.CodeOf(err) == model.CodeConflict && o.ignoreIfThere:
			p.Printf("cluster/%s unchanged\n", name)
		case model.CodeOf(err) == model.CodeConflict:
			return fmt.Errorf("create cluster/%s: %w: change it with oprc-pm apply -f FILE (oprc-pm get cluster %[1]s -o yaml prints the file)", name, err)
		case err != nil:
			return fmt.Errorf("create cluster/%s: %w", name, err)
		default:
			p.PrintWritten("cluster", name, result)
			p.Tell(manifest.EffectLines(name, result.Effects, true))
		}
		if o.waitUntilHealthy == 0 {
			return nil
		}
		return progress.WaitHealthy(ctx, p.Env, c, name, o.waitUntilHealthy)
	})
}
