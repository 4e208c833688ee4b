package storage

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// Level is the feature level of a release. Each node reports its level to the others, over Raft and etcd alike.
// A rolling upgrade mixes two releases, so only two levels are supported, and this file has all rules about them.
type Level int

// The supported levels, and the names of their releases.
const (
	PreviousLevel Level = 23
	CurrentLevel  Level = 24

	previousRelease, currentRelease = "0.14", "1.0"
	// previousMinor is the minor version of previousRelease.
	previousMinor = 14
)

// IsOutdatedAgent reports whether an agent with this version may only be upgraded, because it is older than the previous
// release. A version that is no release number, as in a development build, is not outdated.
//
// No agent is outdated until allUpgraded, which may be nil, returns no error. A leader of the previous release would take
// our refusals for an outage of the site, and move its deployments away.
func IsOutdatedAgent(version string, allUpgraded func() error) bool {
	var minor int
	_, err := fmt.Sscanf(strings.TrimPrefix(version, "v"), "0.%d.", &minor)
	isOld := err == nil && minor > 0 && minor < previousMinor
	return isOld && (allUpgraded == nil || allUpgraded() == nil)
}

// RequireLevel returns an error that names the nodes that are below a level, or nil if there are none.
func RequireLevel(level Level, behind []string) error {
	switch names := strings.Join(behind, ", "); {
	case len(behind) == 0:
		return nil
	case level == PreviousLevel:
		return model.Errorf(model.CodeFailedPrecondition, "%s cannot run beside release %s: upgrade all nodes to release %s first", names, currentRelease, previousRelease)
	default:
		return model.Errorf(model.CodeFailedPrecondition,
			"this change needs release %s or a later one on every node: %s must be upgraded, or removed from the cluster; nothing was changed", currentRelease, names)
	}
}

// CheckLevel refuses a request that a node of the previous release would mishandle, while such a node is a member.
// allUpgraded returns an error that names those nodes.
func CheckLevel(req Request, allUpgraded func() error) error {
	// The leader's own writes, such as a rollback, only repeat what is stored already. A cluster from its settings is new.
	_, isCluster := req.Command.(PutCluster)
	if req.LeaderTerm != 0 && !isCluster || !needsCurrentLevel(req.Command) {
		return nil
	}
	return allUpgraded()
}

// needsCurrentLevel reports whether the previous release could not decode a command, or would ignore a field of its
// document. A leader that ignored a field would plan differently, and so replace the units.
func needsCurrentLevel(command Command) bool {
	switch c := command.(type) {
	case Together:
		return slices.ContainsFunc(c.Commands, needsCurrentLevel)
	case CommitRestore:
		return c.Format >= DefaultsFormat
	case PutPackage:
		return setsBackupEnabled(c.Document) || len(c.Dependencies) > 0 && HasConstraint(c.Document)
	case PutDeployment:
		return setsBackupEnabled(c.Document) || DeploymentGuards(c.Document).AreStated()
	case PutCluster:
		return ClusterGuards(c.Document).AreStated()
	case PutVersion:
		return true
	}
	return false
}

// backupEnabledMark is EverywhereMark for backup.enabled.
var backupEnabledMark = []byte(`"backup":{"enabled":`)

func setsBackupEnabled(document []byte) bool {
	// Quotes are frequent, so the search without the leading one is faster, and usually the only one.
	return bytes.Contains(document, backupEnabledMark[1:]) && bytes.Contains(document, backupEnabledMark)
}
