package storage

import (
	"bytes"
	"encoding/json"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// ObjectRestorePrefix is the prefix of the records of restores of objects. They are never announced to watchers.
const ObjectRestorePrefix = "object_restores/"

// ObjectRestoreKey is the key of a deployment's newest restore in a cluster. With cluster "", it is the prefix of
// those in all clusters.
func ObjectRestoreKey(deployment, cluster string) []byte {
	return []byte(ObjectRestorePrefix + deployment + "/" + cluster)
}

// ObjectRestore is the record of a restore. The leader has no caller, so the request stores all that it has chosen
// with the caller's rights.
type ObjectRestore struct {
	model.ObjectRestore
	// Folder has the files of the backup.
	Folder string `json:"folder"`
	// Merge is set while the backup does not exist yet, because the leader has yet to merge it.
	Merge *MergeRecipe `json:"merge,omitempty"`
	// Created is when the deployment was created. Project had it at the request, and Owner identifies that project.
	Created time.Time `json:"created"`
	Project string    `json:"project"`
	Owner   string    `json:"owner"`
	// Unit is the unit that served at the request, and Content is what it ran.
	Unit    string           `json:"unit"`
	Content string           `json:"content"`
	Volume  model.UnitVolume `json:"volume"`
	// RequestKey is the idempotency key of the request, if it had one.
	RequestKey string `json:"request_key,omitempty"`
	// SiteReplaced is Site.Replaced, if the join that replaced the site has asked for this recovery.
	SiteReplaced int64 `json:"wish,omitempty"`
	// Restored is Restored.ID at the request. So a record that comes back with a backup of the state restores nothing.
	Restored string `json:"restored,omitempty"`

	// stored is the record as it was read.
	stored []byte
}

// MergeRecipe says how to make a merged backup: add the collected changes to the backup with the id Base, up to these
// sequence numbers of the shards.
type MergeRecipe struct {
	Base   string            `json:"base"`
	Shards map[string]uint64 `json:"shards"`
}

// ReadObjectRestore returns a record, or the zero value.
func ReadObjectRestore(r Reader, deployment, cluster string) (ObjectRestore, error) {
	record, _, err := readRecord(r, ObjectRestoreKey(deployment, cluster), parseObjectRestore)
	return record, err
}

func parseObjectRestore(value []byte) (record ObjectRestore, _ error) {
	if err := json.Unmarshal(value, &record); err != nil {
		return record, fmt.Errorf("read the record of a restore of objects: %w", err)
	}
	record.stored = bytes.Clone(value)
	return record, nil
}

// endedMark is in the record of a restore that has ended. Quotes are escaped in text, so it never matches there.
var endedMark = []byte(`"ended_at":"`)

// ObjectRestores returns the records of a deployment, or of all if deployment is "". It leaves out the restores
// that have ended, unless withEnded is set.
func ObjectRestores(r Reader, deployment string, withEnded bool) (all []ObjectRestore, _ error) {
	prefix := []byte(ObjectRestorePrefix)
	if deployment != "" {
		prefix = ObjectRestoreKey(deployment, "")
	}
	err := ScanPrefix(r, prefix, func(_, value []byte) (bool, error) {
		if !withEnded && bytes.Contains(value, endedMark) {
			return true, nil
		}
		record, err := parseObjectRestore(value)
		all = append(all, record)
		return true, err
	})
	return all, err
}

// PutObjectRestore replaces the record of a restore, or removes it if Document is empty. It is rejected with
// conflict unless the present record equals Before.
type PutObjectRestore struct {
	Deployment, Cluster string
	Before, Document    []byte
	// Events are stored with the change.
	Events []EncodedEvent
}

func (PutObjectRestore) command() {}

// Replace returns the command that stores next in place of a record that was read, which may be the zero value.
func (r *ObjectRestore) Replace(next ObjectRestore, events ...model.Event) (c PutObjectRestore, err error) {
	c = PutObjectRestore{Deployment: next.Deployment, Cluster: next.Cluster, Before: r.stored}
	if c.Document, err = json.Marshal(next); err == nil {
		c.Events, err = EncodeEvents(events)
	}
	return c, err
}

// Remove returns the command that removes a record that was read.
func (r *ObjectRestore) Remove() PutObjectRestore {
	return PutObjectRestore{Deployment: r.Deployment, Cluster: r.Cluster, Before: r.stored}
}
