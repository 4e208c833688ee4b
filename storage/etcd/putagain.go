package etcd

import (
	"bytes"

	"github.com/oprc/oprc-pm/storage"
)

// putAgain handles documents that users put unchanged. A legacy package manager may have just
// written or deleted such a document, and the user's write is the newer one. So the documents are
// written again, on the condition that etcd holds nothing that this node has not seen. This is
// skipped if there is no other writer. The caller holds mu.
func (s *Store) putAgain(r *recorder, proposals []storage.Proposal, results []storage.Result) []storage.Change {
	var again []storage.Change
	written := map[string]bool{}
	for i, p := range proposals {
		if p.LeaderTerm != 0 || results[i].Code != "" || results[i].Duplicate {
			continue
		}
		for _, key := range documentsPut(p.Command) {
			_, changed := s.seen(key)
			if written[string(key)] || !changed && s.trial != trialOn {
				continue
			}
			written[string(key)] = true
			value, _ := r.Get(key)
			if before, _ := s.current.Load().tree.Get(key); value != nil && bytes.Equal(before, value) {
				again = append(again, storage.Change{Key: key, Old: value, Value: value})
			}
		}
	}
	return again
}

// documentsPut returns the keys of the documents that a command puts.
func documentsPut(command storage.Command) (keys [][]byte) {
	switch c := command.(type) {
	case storage.PutPackage:
		keys = append(keys, storage.PackageKey(c.Name))
	case storage.PutDeployment:
		keys = append(keys, storage.DeploymentKey(c.Key))
	case storage.Together:
		for _, part := range c.Commands {
			keys = append(keys, documentsPut(part)...)
		}
	}
	return keys
}
