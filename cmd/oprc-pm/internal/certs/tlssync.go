package certs

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/auth/pki"
)

// syncOptions are the flags of tls sync.
type syncOptions struct {
	hosts      []string
	gossipOnly bool
	kubernetes kube.Config
}

func (p commands) tlsSyncCommand() *cobra.Command {
	var o syncOptions
	cmd := &cobra.Command{
		Use:   "sync NAME",
		Short: "Create and renew a control plane's certificates and keys in Kubernetes",
		Long: `Create any missing certificates and keys that the nodes of a control plane in Kubernetes
share, and renew the certificates that are due. Keys are never replaced. Everything is
stored in the Secrets NAME-authorities (which no node needs), NAME-nodes, NAME-api and
NAME-gossip. The ConfigMap NAME-ca holds what clients need to trust the API. The Helm
chart runs this command before each install and upgrade, and once a week.`,
		Example: `  oprc-pm tls sync pm --host pm.oaas.svc,pm.example.com
  oprc-pm tls sync pm --host pm.example.com --kubeconfig ~/.kube/config --namespace oaas`,
		Args: cli.UsageArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error { return p.tlsSync(cmd.Context(), args[0], o) },
	}
	flags := cmd.Flags()
	flags.StringSliceVar(&o.hosts, "host", nil, "`HOST`,... at which clients reach the API (default: NAME)")
	flags.BoolVar(&o.gossipOnly, "gossip-only", false, "create only the gossip key, because the certificates come from elsewhere")
	flags.StringVar(&o.kubernetes.Kubeconfig, "kubeconfig", "", "kubeconfig `FILE` (default: the pod's service account)")
	flags.StringVar(&o.kubernetes.Namespace, "namespace", "", "`NAMESPACE` of the control plane (default: the namespace of the kubeconfig or pod)")
	return cmd
}

// syncAttempts is the number of attempts when another process changes the same objects.
const syncAttempts = 5

func (p commands) tlsSync(ctx context.Context, name string, o syncOptions) error {
	if len(o.hosts) == 0 {
		o.hosts = []string{name}
	}
	namespace, err := kube.Open(o.kubernetes)
	if err != nil {
		return err
	}
	defer namespace.Close()
	for range syncAttempts {
		if err = p.syncOnce(ctx, namespace, name, o); !errors.Is(err, kube.ErrConflict) {
			break
		}
	}
	return err
}

// syncOnce reads all objects, adds what is missing, and writes what changed. It writes the
// authorities first, so that a stored certificate always has its authority.
func (p commands) syncOnce(ctx context.Context, namespace *kube.Namespace, name string, o syncOptions) error {
	gossip := &kube.Files{Name: name + "-gossip"}
	files := []*kube.Files{gossip}
	if !o.gossipOnly {
		files = []*kube.Files{{Name: name + "-authorities"}, {Name: name + "-nodes"}, {Name: name + "-api"}, {Name: name + "-ca", IsConfigMap: true}, gossip}
	}
	for _, f := range files {
		if err := namespace.LoadFiles(ctx, f); err != nil {
			return fmt.Errorf("read %s: %w", f.Name, err)
		}
	}
	if o.gossipOnly {
		pki.KubernetesSecrets{Gossip: gossip.Data}.EnsureGossipKey()
	} else {
		shared := pki.KubernetesSecrets{Authorities: files[0].Data, Nodes: files[1].Data, API: files[2].Data, Public: files[3].Data, Gossip: gossip.Data}
		if err := shared.Ensure(name, o.hosts, p.Now()); err != nil {
			return err
		}
	}
	for _, f := range files {
		changed, err := namespace.SaveFiles(ctx, f)
		if err != nil {
			return fmt.Errorf("write %s: %w", f.Name, err)
		}
		word := "is complete"
		if changed {
			word = "written"
		}
		p.Printf("%s %s\n", f.Name, word)
	}
	return nil
}
