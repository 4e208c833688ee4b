package sim

import (
	"encoding/json"
	"encoding/pem"
	"fmt"

	"github.com/oprc/oprc-pm/internal/namedfile"
)

// KubeAccess describes how to reach the API server of a simulated cluster.
type KubeAccess struct {
	// Name is the name of the cluster, its context and its namespace.
	Name string
	// Server is its URL.
	Server string
	Auth   Auth
	// CACertificates are the PEM certificates that verify the server's certificate.
	CACertificates []byte
}

// WriteKubeconfig writes a kubeconfig for kubectl and client-go, with a context for each cluster.
// The first context is the current one. The file is JSON, which is also valid YAML.
func WriteKubeconfig(path string, all ...KubeAccess) error {
	type named map[string]any
	config := named{"apiVersion": "v1", "kind": "Config", "current-context": ""}
	var clusters, users, contexts []named
	for i, a := range all {
		if i == 0 {
			config["current-context"] = a.Name
		}
		cluster, user := named{"server": a.Server}, named{}
		if len(a.CACertificates) > 0 {
			cluster["certificate-authority-data"] = a.CACertificates // as base64
		}
		if a.Auth.Token != "" {
			user["token"] = a.Auth.Token
		} else if a.Auth.Username != "" {
			user["username"], user["password"] = a.Auth.Username, a.Auth.Password
		}
		clusters = append(clusters, named{"name": a.Name, "cluster": cluster})
		users = append(users, named{"name": a.Name, "user": user})
		contexts = append(contexts, named{"name": a.Name, "context": named{"cluster": a.Name, "user": a.Name, "namespace": a.Name}})
	}
	config["clusters"], config["users"], config["contexts"] = clusters, users, contexts
	data, err := json.MarshalIndent(config, "", "  ")
	if err != nil {
		return fmt.Errorf("encode kubeconfig: %w", err)
	}
	if err := namedfile.Write(path, 0o600, namedfile.Bytes(append(data, '\n'))); err != nil {
		return fmt.Errorf("write kubeconfig: %w", err)
	}
	return nil
}

// KubeAccess returns the access to the cluster's API server, given the URL where it is served.
func (s *Sim) KubeAccess(server string) KubeAccess {
	access := KubeAccess{Name: s.cfg.Name, Server: server, Auth: s.cfg.Auth}
	if s.cfg.TLS != nil {
		for _, certificate := range s.cfg.TLS.Certificates {
			for _, der := range certificate.Certificate {
				access.CACertificates = append(access.CACertificates, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
			}
		}
	}
	return access
}

// WriteKubeconfig writes a kubeconfig for this server's cluster, with the package-level function WriteKubeconfig.
func (v *Server) WriteKubeconfig(path string) error {
	return WriteKubeconfig(path, v.KubeAccess(v.URL()))
}
