package storage

import (
	"encoding/json"
	"fmt"
	"time"
)

// auditRecords is the prefix of the audit hashes, without AccessPrefix. Like access records they do
// not count as content, and a restore keeps the cluster's own.
const auditRecords = "audit/"

// MaxAuditHashes is how many hashes are kept per node; the oldest are dropped.
const MaxAuditHashes = 1000

// AuditHash is the hash of one line of a node's audit record, as stored in the cluster. It also
// covers all earlier lines.
type AuditHash struct {
	Node     string    `json:"node"`
	Sequence uint64    `json:"sequence"`
	Hash     string    `json:"hash"`
	At       time.Time `json:"at"`
}

// AuditHashesOf is the prefix of all hashes of a node.
func AuditHashesOf(node string) []byte { return []byte(AccessPrefix + auditRecords + node + "/") }

// AuditHashKey is the key of the hash that was recorded at an index.
func AuditHashKey(node string, index uint64) []byte {
	return fmt.Appendf(AuditHashesOf(node), "%020d", index)
}

// ListAuditHashes returns all hashes, sorted by node and then by arrival.
func ListAuditHashes(r Reader) (hashes []AuditHash, err error) {
	err = ScanPrefix(r, []byte(AccessPrefix+auditRecords), func(key, value []byte) (bool, error) {
		var h AuditHash
		if err := json.Unmarshal(value, &h); err != nil {
			return false, fmt.Errorf("read %s: %w", key, err)
		}
		hashes = append(hashes, h)
		return true, nil
	})
	return hashes, err
}
