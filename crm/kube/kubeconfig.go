package kube

import (
	"net/url"

	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"
)

const credentialVersion = "client.authentication.k8s.io/v1"

// SiteVariable tells the plugin of a kubeconfig which site its credential is for. An older plugin ignores it.
const SiteVariable = "OPRC_KUBECTL_SITE"

// SitesKubeconfig describes a kubeconfig that reaches sites through the control plane.
type SitesKubeconfig struct {
	// Server is the URL of the control plane. Authorities, in PEM form, are empty for those of the system.
	Server      string
	Authorities []byte
	// Plugin is the command that prints an ExecCredential.
	Plugin []string
	// Namespaces has the namespace of each site.
	Namespaces map[string]string
}

// YAML returns the file. It has no current context, so that a forgotten --context changes no site.
func (k SitesKubeconfig) YAML() ([]byte, error) {
	file := api.NewConfig()
	for site, namespace := range k.Namespaces {
		plugin := &api.ExecConfig{
			APIVersion: credentialVersion, Command: k.Plugin[0], Args: k.Plugin[1:], InteractiveMode: api.NeverExecInteractiveMode,
			InstallHint: "Run oprc-pm clusters kubeconfig again on this machine.",
			Env:         []api.ExecEnvVar{{Name: SiteVariable, Value: site}},
		}
		// kubectl merges files by these names, and a site's own entry must never get the admin's token.
		cluster := site + "@" + k.Server
		file.Clusters[cluster] = &api.Cluster{Server: k.Server + "/api/v1/clusters/" + url.PathEscape(site) + "/kubernetes", CertificateAuthorityData: k.Authorities}
		file.AuthInfos[cluster] = &api.AuthInfo{Exec: plugin}
		file.Contexts[site] = &api.Context{Cluster: cluster, AuthInfo: cluster, Namespace: namespace}
	}
	return clientcmd.Write(*file)
}

// ExecCredential returns what a plugin prints for kubectl, as JSON.
func ExecCredential(token string) map[string]any {
	return map[string]any{"apiVersion": credentialVersion, "kind": "ExecCredential", "status": map[string]string{"token": token}}
}
