package model

import (
	"encoding/json"
	"net/url"
	"strings"
	"time"
)

// A site is a cluster that the control plane reaches through an agent, which runs there and dials out.

// siteDomain never resolves (RFC 2606). So a program that knows no agents can't dial a wrong CRM.
const siteDomain = ".agent.invalid"

// SiteURL returns the base_url of a site. Only the agent knows the CRM's real address.
func SiteURL(cluster string) string { return "http://" + cluster + siteDomain }

// IsSiteURL reports whether a cluster with this base_url is reached through its agent.
func IsSiteURL(baseURL string) bool {
	if !strings.Contains(baseURL, siteDomain) {
		return false
	}
	base, err := url.Parse(baseURL)
	return err == nil && strings.HasSuffix(base.Hostname(), siteDomain)
}

// UseAgent makes the cluster a site whose CRM runs in the namespace. It drops the settings of a direct
// connection.
func (c *Cluster) UseAgent(namespace string) {
	c.BaseURL, c.Protocol, c.Auth, c.TLS, c.ManagedBy = SiteURL(c.Name), ProtocolGRPC, nil, nil, ManagedByAPI
	c.Detected = []string{DetectedProtocol}
	c.DetectKubernetes(&ClusterKubernetes{Namespace: namespace})
}

// AgentStatus is what the leader knows of a site's agent.
type AgentStatus struct {
	Connected bool `json:"connected"`
	// Since is when the agent connected, or when the leader first missed it. It is unset if no agent has ever
	// connected.
	Since time.Time `json:"since,omitzero"`
	// ReplacedAt is when the agent of a new machine first connected, after a join with --replace.
	ReplacedAt time.Time `json:"replaced_at,omitzero"`
	// Version is the release of the agent that connected last.
	Version string `json:"version,omitempty"`
	// Revoked means that its token was revoked, and that no agent has connected with a new one.
	Revoked bool `json:"revoked,omitempty"`
	// LacksAuthorities means that it has not confirmed that it has stored the nodes' present certificate authorities.
	LacksAuthorities bool `json:"lacks_authorities,omitempty"`
	// Namespace is where the agent runs, whatever the cluster's document says.
	Namespace string `json:"namespace,omitempty"`
	// Kubectl means that the site had consented to the admins' kubectl when a node last asked.
	Kubectl bool `json:"kubectl,omitempty"`
	// Trouble is why it can't read its Kubernetes, if it has told of that since its last connection.
	Trouble string `json:"trouble,omitempty"`
}

// ReasonAgentRevoked is the reason of the health of a site whose token was revoked, and AgentRevokedText its message.
const (
	ReasonAgentRevoked = "AgentRevoked"
	AgentRevokedText   = "the agent's token was revoked; to admit an agent again, apply what oprc-pm clusters join prints"
)

// JoinRequest asks for a token with which an agent can connect a cluster.
type JoinRequest struct {
	// Namespace is where the CRM runs. A registered cluster may know it already.
	Namespace string `json:"namespace,omitempty"`
	// Labels and Environments are added to those of the cluster.
	Labels       map[string]string `json:"labels,omitempty"`
	Environments []string          `json:"environments,omitempty"`
	// Window replaces that of the cluster, unless it is empty or the cluster is frozen.
	Window string `json:"window,omitempty"`
	// Protected protects the cluster. Without it, the cluster stays as it is, and a new one follows its environments.
	Protected bool `json:"protected,omitzero"`
	// Replace admits an agent from another namespace than the one that runs the cluster's units.
	Replace bool `json:"replace,omitzero"`
	// Restore needs Replace. It recovers the losses of each class on a volume, before the site gets its publications.
	// Replace does that by itself, unless StartEmpty is set, which is sent as "restore": false. After a revocation it
	// needs one of the two, because a thief may have sent false objects.
	Restore    bool `json:"restore,omitzero"`
	StartEmpty bool `json:"-"`
	// Kubectl opens the site's Kubernetes to admins, once its agent has all rights there. Only an admin may set it.
	Kubectl bool `json:"kubectl,omitzero"`
}

// MarshalJSON implements json.Marshaler.
func (r JoinRequest) MarshalJSON() ([]byte, error) {
	type plain JoinRequest
	sent := struct {
		plain
		Restore *bool `json:"restore,omitempty"`
	}{plain: plain(r)}
	if r.Restore || r.StartEmpty {
		sent.Restore = &r.Restore
	}
	return json.Marshal(sent)
}

// JoinTicket has what an agent needs.
type JoinTicket struct {
	// Token is shown only here. A dry run has none.
	Token     string `json:"token,omitempty"`
	Namespace string `json:"namespace"`
	// URL, Image and Authorities (PEM) come from the node's settings, and may be empty.
	URL         string `json:"url,omitempty"`
	Image       string `json:"image,omitempty"`
	Authorities string `json:"authorities,omitempty"`
	// EndsWaitingToken means that the join ends the token of an earlier one, with which no agent has connected.
	EndsWaitingToken bool `json:"ends_waiting_token,omitempty"`
	// KeepsFreeze means that the cluster stays frozen, although the request has another window.
	KeepsFreeze bool `json:"keeps_freeze,omitzero"`
	// HasConsented is AgentStatus.Kubectl.
	HasConsented bool `json:"has_consented,omitzero"`
	// Effects is what the join causes. It is a pointer so that JoinTicket stays comparable.
	Effects *ClusterEffects `json:"effects,omitzero"`
	// Restores is set with JoinRequest.Restore.
	Restores *[]JoinRestore `json:"restores,omitzero"`
}

// MaxJoinListingTime limits how long a join that restores objects looks for their backups. It is below the minute
// after which proxies end a silent request.
const MaxJoinListingTime = 45 * time.Second

// JoinRestore says what a class on a volume would get on a new machine.
type JoinRestore struct {
	Deployment string `json:"deployment"`
	// Until is how far its backups and changes reach. It is unset if the class starts empty.
	Until time.Time `json:"until,omitzero"`
}

// ReasonAgentOutdated is the reason of the health of a site whose agent is older than the previous release. Such a site
// gets no work until its agent is upgraded.
const ReasonAgentOutdated = "AgentOutdated"
