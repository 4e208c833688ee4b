package model

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Reasons of the events about a deployment at one site.
const (
	// ReasonUnitFailing begins a UnitStatus.Trouble that no other event explains. ReasonUnitRecovered ends each.
	ReasonUnitFailing   = "UnitFailing"
	ReasonUnitRecovered = "UnitRecovered"
	// ReasonObjectBackupRecovered ends failing or overdue backups.
	ReasonObjectBackupRecovered = "ObjectBackupRecovered"
	// ReasonSiteWentBack: the site has started from an old disk.
	ReasonSiteWentBack = "SiteWentBack"
)

// UnitTroubles returns the reasons of all events that begin a UnitStatus.Trouble.
func UnitTroubles() []string {
	return []string{ReasonUnitFailing, "UnitDown", "UnitLost", "UnitRefused"}
}

// The states of a cluster that answers, beside ClusterHealthy.
const (
	// ClusterFailing means that some class does not work there.
	ClusterFailing = "Failing"
	// ClusterWarning means that all classes work, and that something else needs attention.
	ClusterWarning = "Warning"
)

// ClusterTrouble is the worst that is known about a cluster.
type ClusterTrouble struct {
	// State is ClusterFailing, ClusterWarning, or a status other than ClusterHealthy.
	State string `json:"state"`
	// Why is for people. It names no deployment, because all projects read it.
	Why string `json:"why"`
}

// WorstTrouble decides the state of a cluster. ailments has the Ailment of each deployment that has one there. The zero
// value means that the cluster is well.
func WorstTrouble(name string, h ClusterHealth, ailments []string) ClusterTrouble {
	attention := cmp.Or(h.Vitals, &SiteVitals{}).Attention
	failing := slices.DeleteFunc(slices.Clone(ailments), func(reason string) bool { return causeOf(reason).level != VerdictFailing })
	with := func(state, why string) ClusterTrouble {
		return ClusterTrouble{state, strings.Trim(why+"; "+attention, "; ")}
	}
	switch status := cmp.Or(h.Status, ClusterUnknown); {
	case status != ClusterHealthy && h.Eviction() != "": // that is why its CRM does not answer
		return with(status, "")
	case status != ClusterHealthy:
		return with(status, cmp.Or(h.Message, h.Reason))
	case len(failing) > 0:
		reasons := slices.Compact(slices.Sorted(slices.Values(failing)))
		return with(ClusterFailing, fmt.Sprintf("%s not working: %s", Counted(len(failing), "deployment"), strings.Join(reasons, ", ")))
	case len(ailments) > 0:
		worst := causes[slices.IndexFunc(causes, func(c cause) bool { return slices.Contains(ailments, c.reason) })]
		alike := slices.DeleteFunc(slices.Clone(ailments), func(reason string) bool { return reason != worst.reason })
		return with(ClusterWarning, strings.Replace(worst.atCluster, "DEPLOYMENTS", Counted(len(alike), "deployment"), 1))
	case attention != "":
		return with(ClusterWarning, "")
	case h.OfflineStart.NeedsUplink():
		return with(ClusterWarning, NeedsUplinkText(name))
	}
	return ClusterTrouble{}
}
