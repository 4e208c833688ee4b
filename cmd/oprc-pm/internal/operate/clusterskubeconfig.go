package operate

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/auth/secretfile"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// sitesAtOnce limits the sites that get a short question at the same time.
const sitesAtOnce = 32

func (p commands) clustersKubeconfigCommand() *cobra.Command {
	return p.ClientFlags(&cobra.Command{
		Use:   "kubeconfig",
		Short: "Print a kubeconfig that reaches the sites through their agents",
		Long: `Print a kubeconfig for kubectl and Helm, with a context for each site that has consented
with clusters join --kubectl. Only an admin of all projects can use it, and only with
auth.mode: enforce and HTTPS. It names the first URL of --server.

The file holds no credential. kubectl runs this command for your token, which goes only to
the control plane.`,
		Example: `  oprc-pm clusters kubeconfig > sites.kubeconfig
  kubectl --kubeconfig sites.kubeconfig --context edge-1 get pods`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			token, err := p.Token()
			switch {
			case err != nil:
				return err
			case token == "":
				return cli.Usagef("kubectl needs an admin's token, and nodes with auth.mode: enforce; run oprc-pm login, or set OPRC_TOKEN_FILE")
			case p.Getenv("KUBERNETES_EXEC_INFO") != "": // kubectl sets it for its plugins
				if site := p.Getenv(kube.SiteEnvVar); site != "" {
					token = identity.AddSitePrefix(site, token)
				}
				return json.NewEncoder(p.Out).Encode(kube.ExecCredential(token))
			}
			return p.WithClient(func(c *client.Client) error { return p.printKubeconfig(cmd.Context(), c) })
		},
	})
}

func (p commands) printKubeconfig(ctx context.Context, c *client.Client) (err error) {
	k := kube.SitesKubeconfig{Server: cli.ServerName(p.Servers[0])}
	if !strings.HasPrefix(k.Server, "https://") || strings.Contains(k.Server, "@") {
		return cli.Usagef("--server must be an https:// URL without a password, because kubectl sends no token in plain HTTP")
	}
	if k.Plugin, err = p.credentialPlugin(k.Server); err != nil {
		return err
	}
	if p.Files.CA != "" {
		content, err := os.ReadFile(p.Files.CA)
		if err != nil {
			return err
		}
		k.Authorities = secretfile.PEM(content)
	}
	if k.Namespaces, err = p.consentingSites(ctx, c); err != nil {
		return err
	}
	text, err := k.YAML()
	if err == nil {
		_, err = p.Out.Write(text)
	}
	return err
}

// versionRequest is a short question for a site's Kubernetes.
func versionRequest(site string) client.Request {
	return client.Request{Method: http.MethodGet, Path: client.APIPath(client.Clusters, site, "kubernetes", "version"), NoRetry: true}
}

// credentialPlugin returns the command that finds the present token again, from any folder.
func (p commands) credentialPlugin(server string) ([]string, error) {
	self, err := programPath(os.Args[0])
	if err != nil {
		return nil, err
	}
	plugin, file := []string{self, "clusters", "kubeconfig", "--server", server}, p.TokenFile
	if p.Getenv("OPRC_TOKEN") == "" {
		file = cmp.Or(file, p.Getenv("OPRC_TOKEN_FILE"))
	}
	if file == "" {
		return plugin, nil
	}
	file, err = filepath.Abs(file)
	return append(plugin, "--token-file", file), err
}

// programPath returns where PATH finds the name by which this program was called. It keeps links, because package
// managers point them at a folder that the next version removes.
func programPath(called string) (string, error) {
	found, err := exec.LookPath(called)
	if err != nil {
		return os.Executable()
	}
	return filepath.Abs(found)
}

// consentingSites returns the namespace of each site that has consented, and names the other sites.
func (p commands) consentingSites(ctx context.Context, c *client.Client) (map[string]string, error) {
	sites, err := c.ListClusters(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the clusters: %w", err)
	}
	sites = slices.DeleteFunc(sites, func(site model.ClusterInfo) bool { return site.Health.Agent == nil })
	var asking errgroup.Group
	asking.SetLimit(sitesAtOnce)
	for _, site := range sites {
		if agent := site.Health.Agent; agent.Connected && !agent.Kubectl { // the record can be minutes old
			asking.Go(func() error {
				_, err := c.Do(ctx, versionRequest(site.Name))
				agent.Kubectl = err == nil
				return ctx.Err()
			})
		}
	}
	if err := asking.Wait(); err != nil {
		return nil, err
	}
	namespaces, others := map[string]string{}, []string{}
	for _, site := range sites {
		if agent := site.Health.Agent; agent.Kubectl {
			namespaces[site.Name] = agent.Namespace
		} else {
			others = append(others, site.Name)
		}
	}
	if len(namespaces) == 0 {
		return nil, model.Errorf(model.CodeNotFound, "no site has consented to kubectl; see --kubectl in oprc-pm clusters join --help")
	}
	if slices.Sort(others); len(others) > 0 {
		p.Errorf("warning: these sites have not consented to kubectl, and get no context: %s\n", strings.Join(others, ","))
	}
	return namespaces, nil
}
