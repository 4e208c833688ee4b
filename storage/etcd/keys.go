package etcd

import (
	"bytes"
	"strings"

	"github.com/oprc/oprc-pm/storage"
)

// The key space under Config.Prefix. Commands write under the keys of the storage package, one etcd
// key each. Packages and deployments use the same keys as in legacy package managers. The other
// keys are:
//
//	system/head                          the index of the state, see head
//	nodes/ID                             a node that is up, on its lease
//	election/LEASE                       a candidate; the oldest one leads
//	turns/ID                             a node that asks its peers to let it commit, on its lease
//	staged/ENTRY/NUMBER                  a part of an entry too large for one transaction
//	rejected/KEY                         an invalid value that a legacy package manager wrote over KEY
//	deployments/KEY/clusters/CLUSTER     a unit's id, shared with a legacy package manager, see mapping.go
//	takeover/trial                       whether these mappings are maintained
//
// All other keys are ignored.
const (
	headKey        = "system/head"
	nodePrefix     = "nodes/"
	electionPrefix = "election/"
	turnPrefix     = "turns/"
	stagedPrefix   = "staged/"
	rejectedPrefix = "rejected/"
	legacyClusters = "/clusters/"
	trialKey       = "takeover/trial"
)

// statePrefixes are the prefixes that commands write under. A write elsewhere would be lost on
// every other node, so it is a fault.
var statePrefixes = []string{
	storage.PackagePrefix, storage.DeploymentPrefix, storage.UnitPrefix, storage.RuntimeStatePrefix, storage.RequestPrefix,
	storage.ClusterPrefix, storage.ClusterHealthPrefix, storage.RevisionPrefix, storage.StoredEventPrefix, "index/",
	string(storage.ClusterIDKey), string(storage.EventSequenceKey),
	string(storage.TermBaseKey), string(storage.RestoredKey), string(storage.FormatKey), storage.RestorePrefix,
	storage.AccessPrefix, string(storage.AccessIndexKey), storage.ScriptPrefix, storage.SitePrefix, storage.ObjectRestorePrefix, storage.PublicationsPrefix,
	storage.OlderEventPrefix, storage.VersionPrefix, storage.PrunedVersionPrefix,
}

// keySpace translates between keys of the state and keys of etcd.
type keySpace struct{ prefix string }

func newKeySpace(prefix string) keySpace {
	return keySpace{prefix: "/" + strings.Trim(prefix, "/") + "/"}
}

// of returns the etcd key for a key of the state.
func (k keySpace) of(key string) string { return k.prefix + key }

// strip returns the key of the state for an etcd key.
func (k keySpace) strip(key []byte) []byte { return key[len(k.prefix):] }

// keyRange classifies a key, without the prefix, by its purpose.
type keyRange uint8

const (
	// rangeState is the state, which every node copies.
	rangeState keyRange = iota
	rangeHead
	// rangeRegister is nodes, candidates and turns.
	rangeRegister
	rangeStaged
	// rangeMapping holds the mappings by which legacy package managers find units, and rangeTrial
	// records whether they are maintained.
	rangeMapping
	rangeTrial
	// rangeOther is not ours.
	rangeOther
)

func rangeOfKey(key []byte) keyRange {
	has := func(prefix string) bool { return bytes.HasPrefix(key, []byte(prefix)) }
	switch {
	case string(key) == headKey:
		return rangeHead
	case has(nodePrefix), has(electionPrefix), has(turnPrefix):
		return rangeRegister
	case has(stagedPrefix):
		return rangeStaged
	case has(storage.DeploymentPrefix) && bytes.Contains(key, []byte(legacyClusters)):
		return rangeMapping
	case string(key) == trialKey:
		return rangeTrial
	}
	for _, prefix := range statePrefixes {
		if has(prefix) {
			return rangeState
		}
	}
	return rangeOther
}

// shared reports whether legacy package managers also write keys of this kind. If so, our writes
// must check that none of theirs came in between.
func shared(key []byte) bool {
	return bytes.HasPrefix(key, []byte(storage.PackagePrefix)) || bytes.HasPrefix(key, []byte(storage.DeploymentPrefix))
}

// legacyDocument reports whether a value is a document that this program did not write.
func legacyDocument(key, value []byte) bool {
	if !shared(key) {
		return false
	}
	_, err := storage.ReadStamp(value)
	return err != nil
}
