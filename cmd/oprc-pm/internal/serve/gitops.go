package serve

import (
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/auth/secretfile"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/client/pings"
	"github.com/oprc/oprc-pm/internal/gitops"
	"github.com/oprc/oprc-pm/model"
)

// gitopsOptions are the flags of gitops.
type gitopsOptions struct {
	namespaces []string
	releasers  []string
	kubeconfig string
	grace      time.Duration
}

func (p commands) gitopsCommand() *cobra.Command {
	var o gitopsOptions
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "gitops",
		Short: "Sync the control plane from resources in Kubernetes",
		Long: `Watch OPackage, OClassDeployment and OCluster resources (pm.oaas.io) in Kubernetes, and
keep the documents of the control plane in sync with them, until stopped. Each resource
reports the result in its conditions. This lets tools such as Argo CD and Flux deploy
packages.

Changes made in other ways are reverted, with an event. A deployment that was rolled back
stays rolled back until its resource changes. A pause, a cordon and a drain are kept.
Deleting a resource deletes its documents, unless the resource has the annotation
pm.oaas.io/on-delete: keep. The Helm chart runs this command if gitops.enabled is set.`,
		Example: `  oprc-pm gitops --namespace web --kubeconfig ~/.kube/config
  oprc-pm gitops --namespace web=frontend,mail=office --token-file /run/secrets/token`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return p.gitops(cmd.Context(), o) },
	})
	cmd.Flags().StringSliceVar(&o.releasers, "releasers", nil, "`NAMESPACES` whose resources may write protected deployments and clusters (default: none)")
	cmd.Flags().StringSliceVar(&o.namespaces, "namespace", nil, "`NAMESPACE`[=PROJECT],... to watch, each with the project for its documents (default: the namespace of the kubeconfig or pod)")
	cmd.Flags().StringVar(&o.kubeconfig, "kubeconfig", "", "kubeconfig `FILE` (default: the pod's service account)")
	cmd.Flags().DurationVar(&o.grace, "grace", gitops.DefaultGracePeriod, "how long to keep a document after its resource stops describing it")
	cmd.AddCommand(p.gitopsReleaseCommand())
	return cmd
}

func (p commands) gitopsReleaseCommand() *cobra.Command {
	var cfg kube.Config
	cmd := &cobra.Command{
		Use:   "release",
		Short: "Release resources that hang in deletion because oprc-pm gitops no longer runs",
		Long: `Release resources whose deletion waits for oprc-pm gitops, if that no longer runs.
Their documents stay in the control plane.`,
		Example: `  oprc-pm gitops release --kubeconfig ~/.kube/config
  oprc-pm gitops release --namespace web`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			kubernetes, _, done, err := kube.Connect(cfg)
			if err != nil {
				return err
			}
			defer done()
			count := 0
			err = gitops.RemoveFinalizers(cmd.Context(), kubernetes, cfg.Namespace, func(kind, namespace, name string) {
				count++
				p.Printf("%s %s/%s released\n", kind, namespace, name)
			})
			if err == nil && count == 0 {
				p.Printf("no resource waits\n")
			}
			return err
		},
	}
	cmd.Flags().StringVar(&cfg.Kubeconfig, "kubeconfig", "", "kubeconfig `FILE` (default: the pod's service account)")
	cmd.Flags().StringVar(&cfg.Namespace, "namespace", "", "only in this `NAMESPACE`")
	return cmd
}

func (p commands) gitops(ctx context.Context, o gitopsOptions) error {
	kubernetes, own, done, err := kube.Connect(kube.Config{Kubeconfig: o.kubeconfig})
	if err != nil {
		return err
	}
	defer done()
	if len(o.namespaces) == 0 {
		o.namespaces = []string{own}
	}
	namespaces := map[string]string{}
	for _, text := range o.namespaces {
		namespace, project, given := strings.Cut(text, "=")
		if _, twice := namespaces[namespace]; namespace == "" || given && project == "" || twice {
			return cli.Usagef("--namespace must be NAMESPACE or NAMESPACE=PROJECT, each once, got %q", text)
		}
		if !given && len(o.namespaces) > 1 {
			project = model.DefaultProject // users of this namespace must not reach other projects
		}
		namespaces[namespace] = project
	}
	logger := p.textLogger()
	for _, namespace := range o.releasers {
		if _, isWatched := namespaces[namespace]; !isWatched {
			return cli.Usagef("--releasers names %q, which --namespace does not", namespace)
		}
	}
	logger.Info("syncing the control plane from resources", "namespaces", strings.Join(o.namespaces, ","), "servers", p.Servers)
	return gitops.Run(ctx, gitops.Config{Kubernetes: kubernetes, Namespaces: namespaces, Releasers: o.releasers, NewClient: p.lastingClient, Logger: logger, GracePeriod: o.grace})
}

// lastingClient returns a client for a process that outlives its token. The client rereads the
// token file.
func (p commands) lastingClient(project string) (*client.Client, error) {
	cfg := client.DefaultConfig()
	cfg.Servers, cfg.Timeout, cfg.Project, cfg.UserAgent = p.Servers, 10*time.Second, project, "oprc-pm-gitops/"+cli.Version()
	if project == "" {
		cfg.Project = p.Project
	}
	files, err := p.ClientTLS()
	if err != nil {
		return nil, err
	}
	if cfg.Token, err = p.Token(); err != nil {
		return nil, err
	}
	transport := pings.DefaultTransport()
	transport.TLSClientConfig = files
	file := p.TokenFile
	if file == "" && strings.TrimSpace(p.Getenv("OPRC_TOKEN")) == "" {
		file = p.Getenv("OPRC_TOKEN_FILE")
	}
	cfg.HTTP = &http.Client{
		Transport:     &freshToken{to: transport, file: secretfile.New(file)},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	c, err := client.New(cfg)
	if err != nil {
		return nil, cli.Usagef("--server: %v", err)
	}
	return c, nil
}

// freshToken replaces the client's initial token with the current content of a file.
type freshToken struct {
	to *http.Transport
	// file may be nil: then nothing is replaced.
	file *secretfile.File
}

// RoundTrip implements http.RoundTripper.
func (f *freshToken) RoundTrip(r *http.Request) (*http.Response, error) {
	if f.file != nil && r.Header.Get("Authorization") != "" {
		// Kubernetes replaces the file atomically, and the previous token stays valid for a while.
		if content, err := f.file.Read(); err == nil && content.Text() != "" {
			r = r.Clone(r.Context())
			r.Header.Set("Authorization", "Bearer "+content.Text())
		}
	}
	return f.to.RoundTrip(r)
}

// CloseIdleConnections is for http.Client.
func (f *freshToken) CloseIdleConnections() { f.to.CloseIdleConnections() }
