package cluster

import (
	"fmt"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/storage"
)

// CertificateWarning says that this node's certificate for the other nodes ends soon, or returns "".
func (n *Node) CertificateWarning() string {
	if n.security == nil {
		return ""
	}
	return n.security.watched.Warning()
}

// warnings returns this node's warnings for operators.
func (n *Node) warnings() []string {
	var all []string
	if text := n.CertificateWarning(); text != "" {
		all = append(all, text)
	}
	// With off and observe, the leader already warns about the API.
	if config.AuthMode(n.cfg.Auth) == config.AuthAuto && !config.NodePortsProtected(string(n.cfg.Security), n.cfg.ClusterAddr, n.cfg.GossipAddr) {
		all = append(all, fmt.Sprintf("cluster.security is %s, so whoever reaches the ports between the nodes may do everything: docs/security.md says how to close them", n.cfg.Security))
	}
	if n.warn != nil {
		all = append(all, n.warn()...)
	}
	return all
}

// warnings returns the warnings of all servers, and warnings about differences between them.
func (p *pilot) warnings(servers []storage.ServerHealth) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	var all, steps []string
	at := map[config.Security][]string{}
	for _, s := range servers {
		heard, ok := p.answers[raft.ServerID(s.ID)]
		if !ok {
			continue
		}
		for _, warning := range heard.Warnings {
			all = append(all, s.Name+": "+warning)
		}
		step := heard.Security
		if step == "" {
			step = config.SecurityOff
		}
		at[step] = append(at[step], s.Name)
	}
	for _, step := range []config.Security{config.SecurityOff, config.SecurityAccept, config.SecuritySend, config.SecurityRequire} {
		if names := at[step]; len(names) > 0 {
			steps = append(steps, fmt.Sprintf("%s on %s", step, strings.Join(names, ", ")))
		}
	}
	if len(steps) > 1 {
		all = append(all, "cluster.security differs: "+strings.Join(steps, "; "))
	}
	return all
}
