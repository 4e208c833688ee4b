package storage

import (
	"bytes"
	"encoding/json"
	"fmt"
	"time"
)

// SitePrefix is the prefix of the records of sites. They are never announced to watchers.
const SitePrefix = "sites/"

// SiteKey is the key of a site's record.
func SiteKey(cluster string) []byte { return []byte(SitePrefix + cluster) }

// Site says which agent may connect a cluster, and which node holds its tunnel. The zero value admits none.
type Site struct {
	// Token is the SHA-256 of the token in use. NextToken is that of a newer one, which takes its place when
	// an agent first connects with it.
	Token     string `json:"token,omitempty"`
	NextToken string `json:"next_token,omitempty"`
	// ByOperator and NextByOperator mean that a caller below admin has seen that token, and so could pose as the agent.
	ByOperator     bool `json:"by_operator,omitempty"`
	NextByOperator bool `json:"next_by_operator,omitempty"`
	// KubectlAsked means that an admin has joined the site with --kubectl. A stolen site can't invent that.
	KubectlAsked bool `json:"kubectl_asked,omitempty"`
	// Namespace, Kubectl and Trouble are those of model.AgentStatus.
	Namespace string `json:"namespace,omitempty"`
	Kubectl   bool   `json:"kubectl,omitempty"`
	Trouble   string `json:"trouble,omitempty"`
	// Replace admits the agent with NextToken from any namespace.
	Replace bool `json:"replace,omitempty"`
	// Replaced is when an agent was last admitted with Replace, in milliseconds since 1970.
	Replaced int64 `json:"replaced,omitempty"`
	// NextRestore has the keys of the deployments to recover after that admission. Restore has them from then on, until each
	// has its ObjectRestore.
	NextRestore []string `json:"next_restore,omitempty"`
	Restore     []string `json:"restore,omitempty"`
	// Authorities is a digest of the certificate authorities that the agent has confirmed to have stored.
	Authorities string `json:"authorities,omitempty"`
	// NamespaceUID identifies the namespace of the last agent, Process its process, and Version its release.
	NamespaceUID string `json:"namespace_uid,omitempty"`
	Process      string `json:"process,omitempty"`
	Version      string `json:"version,omitempty"`
	// Tunnel identifies the newest tunnel, which may have ended since. It is empty after a revocation.
	Tunnel      string    `json:"tunnel,omitempty"`
	ConnectedAt time.Time `json:"connected_at,omitzero"`
	// Node is the id of the node that accepted the tunnel.
	Node string `json:"node,omitempty"`

	// stored is the record as it was read.
	stored []byte
}

// IsRevoked reports whether the token of the site's last agent was revoked, and no agent has connected since.
func (s Site) IsRevoked() bool { return s.Token == "" && !s.ConnectedAt.IsZero() }

// ReadSite returns the record of a site, or the zero value.
func ReadSite(r Reader, cluster string) (site Site, _ error) {
	value, err := r.Get(SiteKey(cluster))
	if err != nil || value == nil {
		return site, err
	}
	return ParseSite(cluster, value)
}

// ParseSite decodes the record of a site.
func ParseSite(cluster string, value []byte) (site Site, _ error) {
	if err := json.Unmarshal(value, &site); err != nil {
		return site, fmt.Errorf("read the record of site %s: %w", cluster, err)
	}
	site.stored = bytes.Clone(value)
	return site, nil
}

// SiteNames returns the clusters that have a site's record. Some may have been deleted since.
func SiteNames(r Reader) ([]string, error) {
	return NamesWhere(r, SitePrefix, func([]byte) bool { return true })
}

// recoveryRequestMark is in the record of a site with Restore. Quotes are escaped in text, so it never matches there.
var recoveryRequestMark = []byte(`"restore":[`)

// SitesWithRecoveryRequests returns the clusters whose records have Restore.
func SitesWithRecoveryRequests(r Reader) ([]string, error) {
	return NamesWhere(r, SitePrefix, func(value []byte) bool { return bytes.Contains(value, recoveryRequestMark) })
}

// RecoveryRequestsAt returns Site.Restore. It decodes no other record, because callers ask for each site of a fleet.
func RecoveryRequestsAt(r Reader, cluster string) ([]string, error) {
	if value, err := r.Get(SiteKey(cluster)); !bytes.Contains(value, recoveryRequestMark) {
		return nil, err
	}
	site, err := ReadSite(r, cluster)
	return site.Restore, err
}

// IsRevokedAt returns Site.IsRevoked. It decodes no record with a token, because callers ask for each site of a fleet.
func IsRevokedAt(r Reader, cluster string) (bool, error) {
	if value, err := r.Get(SiteKey(cluster)); value == nil || bytes.HasPrefix(value, []byte(`{"token":`)) {
		return false, err
	}
	site, err := ReadSite(r, cluster)
	return site.IsRevoked(), err
}

// PutSite replaces the record of a registered cluster's site. It is rejected with failed_precondition unless
// the present record equals Before.
type PutSite struct {
	Cluster          string
	Before, Document []byte
}

func (PutSite) command() {}

// NewPutSite returns the command that stores the changes to a record from ReadSite.
func NewPutSite(cluster string, site Site) (PutSite, error) {
	document, err := json.Marshal(site)
	return PutSite{Cluster: cluster, Before: site.stored, Document: document}, err
}
