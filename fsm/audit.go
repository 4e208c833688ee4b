package fsm

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// recordAuditHash stores a hash in addition to the earlier ones. A hash never overwrites another,
// so a rewritten audit record can be detected.
func (a *applier) recordAuditHash(p storage.Proposal, c storage.RecordAuditHash) (storage.Result, error) {
	guarded, err := storage.HoldsAccess(a.tx)
	if err != nil {
		return storage.Result{}, err
	}
	if !guarded {
		return a.reject(model.CodeFailedPrecondition, "hashes of audit records are kept once the cluster has an admin (oprc-pm access init)")
	}
	var keys [][]byte
	var newest storage.AuditHash
	err = storage.ScanPrefix(a.tx, storage.AuditHashesOf(c.Node), func(key, value []byte) (bool, error) {
		keys = append(keys, bytes.Clone(key))
		newest = storage.AuditHash{}
		return true, json.Unmarshal(value, &newest)
	})
	if err != nil {
		return storage.Result{}, fmt.Errorf("read audit hashes: %w", err)
	}
	if newest.Sequence == c.Sequence && newest.Hash == c.Hash {
		return storage.Result{Index: a.index, Outcome: storage.Unchanged}, nil
	}
	for ; len(keys) >= storage.MaxAuditHashes; keys = keys[1:] {
		if err := a.tx.Delete(keys[0]); err != nil {
			return storage.Result{}, err
		}
	}
	value, err := json.Marshal(storage.AuditHash{Node: c.Node, Sequence: c.Sequence, Hash: c.Hash, At: p.At.UTC()})
	if err != nil {
		return storage.Result{}, fmt.Errorf("encode audit hash: %w", err)
	}
	return storage.Result{Index: a.index, Outcome: storage.Created}, a.tx.Put(storage.AuditHashKey(c.Node, a.index), value)
}
