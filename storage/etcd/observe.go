package etcd

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
)

// Details is what a node knows about itself and etcd.
type Details struct {
	AppliedIndex  uint64 `json:"applied_index"`
	Digest        string `json:"digest"`
	DigestIndex   uint64 `json:"digest_index"`
	LastContactMS int64  `json:"last_contact_ms"`
	// Etcd is the last observed status of the servers behind the endpoints.
	Etcd []Server `json:"etcd"`
	// Rejected lists up to maxRejected keys from a legacy package manager that this node could not
	// adopt.
	Rejected []Rejected `json:"rejected,omitempty"`
}

// Rejected is a key from another writer, and the reason why it was not adopted.
type Rejected struct {
	Key    string `json:"key"`
	Reason string `json:"reason"`
}

// maxRejected is the maximum number of rejections in Details.
const maxRejected = 20

// Server is an etcd server behind an endpoint.
type Server struct {
	Endpoint  string `json:"endpoint"`
	Reachable bool   `json:"reachable"`
	Version   string `json:"version,omitempty"`
	Leader    bool   `json:"leader,omitempty"`
	// DBSizeBytes is the size of its database, DBInUseBytes the part in use, and DBQuotaBytes the
	// limit.
	DBSizeBytes  int64 `json:"db_size_bytes,omitempty"`
	DBInUseBytes int64 `json:"db_in_use_bytes,omitempty"`
	DBQuotaBytes int64 `json:"db_quota_bytes,omitempty"`
	// Alarms are the server's active alarms, such as NOSPACE.
	Alarms []string `json:"alarms,omitempty"`
	Error  string   `json:"error,omitempty"`
}

// observeTimeout is the timeout for checking one server.
const observeTimeout = 2 * time.Second

// runObserver checks all servers periodically, so that Details needs no requests.
func (s *Store) runObserver(ctx context.Context) {
	for ctx.Err() == nil {
		servers := make([]Server, len(s.cfg.Endpoints))
		var all sync.WaitGroup
		for i, endpoint := range s.cfg.Endpoints {
			all.Go(func() { servers[i] = s.observe(ctx, endpoint) })
		}
		all.Wait()
		s.servers.Store(&servers)
		wait.For(ctx, wait.Jitter(s.cfg.SessionTTL/2, 0.2))
	}
}

func (s *Store) observe(ctx context.Context, endpoint string) Server {
	ctx, cancel := context.WithTimeout(ctx, observeTimeout)
	defer cancel()
	resp, err := s.client.Status(ctx, endpoint)
	if err != nil {
		return Server{Endpoint: endpoint, Error: err.Error()}
	}
	return Server{
		Endpoint: endpoint, Reachable: true, Version: resp.Version, Leader: resp.Header.MemberId == resp.Leader,
		DBSizeBytes: resp.DbSize, DBInUseBytes: resp.DbSizeInUse, DBQuotaBytes: resp.DbSizeQuota, Alarms: resp.Errors,
	}
}

// alarm returns the first alarm that a server has reported, or "". With an alarm, etcd takes no writes.
func (s *Store) alarm() string {
	if servers := s.servers.Load(); servers != nil {
		for _, server := range *servers {
			if len(server.Alarms) > 0 {
				return "etcd at " + server.Endpoint + " reports: " + strings.TrimSpace(server.Alarms[0])
			}
		}
	}
	return ""
}

// Details describes this node and etcd, without blocking.
func (s *Store) Details() any {
	st := s.Status()
	d := Details{AppliedIndex: st.AppliedIndex, Digest: st.Digest, DigestIndex: st.DigestIndex, LastContactMS: st.LastContact.Milliseconds()}
	if servers := s.servers.Load(); servers != nil {
		d.Etcd = *servers
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	rejected := maps.Clone(s.aside)
	maps.Copy(rejected, s.rejected)
	for _, key := range slices.Sorted(maps.Keys(rejected)) {
		if len(d.Rejected) < maxRejected {
			d.Rejected = append(d.Rejected, Rejected{Key: key, Reason: rejected[key]})
		}
	}
	return d
}
