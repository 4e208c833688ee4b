package kube

import (
	"net/url"

	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"
)

const credentialVersion = "client.authentication.k8s.io/v1"

// SiteEnvVar is the environment variable that tells a kubeconfig's exec plugin for which site a credential is needed.
// An older plugin ignores it.
const SiteEnvVar = "OPRC_KUBECTL_SITE"

// SitesKubeconfig describes a kubeconfig that reaches sites through the control plane.
type SitesKubeconfig struct {
	// Server is the URL of the control plane. Authorities are its CA certificates in PEM form; if they are empty, the
	// system's are used.
	Server      string
	Authorities []byte
	// Plugin is the command that prints an ExecCredential.
	Plugin []string
	// Namespaces maps each site to its Kubernetes namespace.
	Namespaces map[string]string
}

// YAML returns the kubeconfig file. It has no current context, so that a kubectl command without --context can't change
// a site by accident.
func (k SitesKubeconfig) YAML() ([]byte, error) {
	file := api.NewConfig()
	for site, namespace := range k.Namespaces {
		plugin := &api.ExecConfig{
			APIVersion: credentialVersion, Command: k.Plugin[0], Args: k.Plugin[1:], InteractiveMode: api.NeverExecInteractiveMode,
			InstallHint: "Run oprc-pm clusters kubeconfig again on this machine.",
			Env:         []api.ExecEnvVar{{Name: SiteEnvVar, Value: site}},
		}
		// Include the control plane's URL in the names of the cluster and the user. kubectl merges kubeconfig files by
		// these names. If another file had an entry of the same name that leads directly to the site, kubectl could
		// send the admin's control plane token there.
		cluster := site + "@" + k.Server
		file.Clusters[cluster] = &api.Cluster{Server: k.Server + "/api/v1/clusters/" + url.PathEscape(site) + "/kubernetes", CertificateAuthorityData: k.Authorities}
		file.AuthInfos[cluster] = &api.AuthInfo{Exec: plugin}
		file.Contexts[site] = &api.Context{Cluster: cluster, AuthInfo: cluster, Namespace: namespace}
	}
	return clientcmd.Write(*file)
}

// ExecCredential returns the object that an exec plugin prints as JSON, to give kubectl a token.
func ExecCredential(token string) map[string]any {
	return map[string]any{"apiVersion": credentialVersion, "kind": "ExecCredential", "status": map[string]string{"token": token}}
}
