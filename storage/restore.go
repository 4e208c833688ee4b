package storage

import (
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// Restored describes a restore.
type Restored struct {
	// ID of the restore, Index of the entry that committed it.
	ID    string `json:"id"`
	Index uint64 `json:"index"`
	// FromCluster and FromIndex describe the backup.
	FromCluster string `json:"from_cluster"`
	FromIndex   uint64 `json:"from_index"`
}

// VerifiedRestore begins the ID of a restore after which the leader compares the unit records with their clusters.
// Releases up to 0.9 gave no ID this beginning, so an upgrade does not reopen their restores. The mark is in the ID
// because every release stores that as it is.
const VerifiedRestore = "verify-"

// RestoreToVerify returns the index of the newest restore if it has the mark VerifiedRestore, and otherwise 0.
func RestoreToVerify(r Reader) (uint64, error) {
	restored, _, err := ReadRestored(r)
	if !strings.HasPrefix(restored.ID, VerifiedRestore) {
		return 0, err
	}
	return restored.Index, nil
}

// ReadRestored returns the newest restore, if there was one.
func ReadRestored(r Reader) (Restored, bool, error) { return readJSON[Restored](r, RestoredKey) }

// ReplacesState reports whether a change is a restore. The whole state was then replaced, and a
// leader run that began earlier must stop.
func ReplacesState(c Change) bool { return c.Value != nil && string(c.Key) == string(RestoredKey) }

// RestoreCommitted is ReplacesState for proposals and their results.
func RestoreCommitted(proposals []Proposal, results []Result) bool {
	for i, p := range proposals {
		if _, ok := p.Command.(CommitRestore); ok && results[i].Code == "" && !results[i].Duplicate {
			return true
		}
	}
	return false
}

// MinIndex is the smallest index that an entry of these proposals may have; 0 when
// any will do.
func MinIndex(proposals []Proposal) uint64 {
	var index uint64
	for _, p := range proposals {
		if c, ok := p.Command.(CommitRestore); ok {
			index = max(index, c.MinIndex)
		}
	}
	return index
}

// TermBase is what a leader adds to the term that it sends to CRMs: 0 as long as nothing was restored. The term alone
// is not enough: the cluster that a backup is restored into may have lower terms than the original cluster, and CRMs
// that knew the original would refuse all calls.
func TermBase(r Reader) (uint64, error) { return readNumber(r, TermBaseKey) }

// MaxSeenTerm is the highest term that is accepted from a CRM. No cluster reaches it, and numbers
// derived from it can still be read as JSON by other programs.
const MaxSeenTerm = 1 << 52

// FenceAbove returns the fence for a CRM that has seen a term of another control plane. It exceeds
// any term that the other control plane may reach meanwhile, if it is still running.
func FenceAbove(seen uint64) uint64 { return seen + stepAbove(seen) }

// FenceBelow returns the lowest term from which another control plane could catch up with this
// one's term. A CRM that has seen a higher term must be sent higher fences.
func FenceBelow(term uint64) uint64 {
	if most := stepAbove(term) / 2; term > most {
		return term - most
	}
	return 1
}

// stepAbove returns more than a control plane's term can grow after term. Some control planes count
// terms, and others use the time in milliseconds.
func stepAbove(term uint64) uint64 {
	if term >= firstTime {
		return timeStep
	}
	return fenceStep
}

const (
	// firstTime is the lowest term that is treated as a timestamp; no counter gets that high.
	firstTime = 1 << 32
	// timeStep is several years in milliseconds.
	timeStep = 1 << 38
)

// Incarnation identifies a control plane to its CRMs. Another installation has a different
// incarnation. So does a restored one, whose terms may be lower than those that the CRMs have seen.
func Incarnation(r Reader) (string, error) {
	id, err := r.Get(ClusterIDKey)
	if err != nil {
		return "", err
	}
	restored, _, err := ReadRestored(r)
	return string(id) + "/" + restored.ID, err
}

// fenceStep is what a restore adds to the newest fence in the backup. It exceeds the number of
// terms that the original cluster may start meanwhile.
const fenceStep = 1 << 20

// RestoredTermBase returns the term base after a restore. own is this cluster's base; base and term
// are those of the cluster when the backup was taken.
func RestoredTermBase(own, base, term uint64) uint64 {
	return max(own, base+term+fenceStep)
}

// HoldsDocuments names something that a restore would lose, or "" if there is nothing. Clusters
// from the nodes' configuration do not count, because they are recreated automatically.
func HoldsDocuments(r Reader) (what string, err error) {
	for _, prefix := range []string{PackagePrefix, DeploymentPrefix, UnitPrefix, RuntimeStatePrefix} {
		err := ScanPrefix(r, []byte(prefix), func(key, _ []byte) (bool, error) {
			what = string(key)
			return false, nil
		})
		if err != nil || what != "" {
			return what, err
		}
	}
	err = ListClusters(r, "", func(name string, document []byte) (bool, error) {
		cluster, err := model.ParseCluster(document)
		if err == nil && cluster.ManagedBy != model.ManagedByConfig {
			what = ClusterPrefix + name
		}
		return what == "", err
	})
	return what, err
}
