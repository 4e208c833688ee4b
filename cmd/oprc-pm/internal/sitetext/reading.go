package sitetext

import (
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// Reading says how listings, exports and backups read the objects of a deployment's units. If they go through the data
// grid, it adds the remedy. It returns "" if no unit has served.
func Reading(units []model.UnitStatus) (how string, isSlow bool) {
	const slow = "go through the data grid%s, and hold up its calls above about 20,000 objects in a partition; %s"
	var clusters []string
	volumes := onVolumes(units)
	for _, u := range volumes {
		if !u.Disk.ServesObjects && u.Disk.Reason != model.ReasonGuardSilent {
			clusters = append(clusters, u.Cluster)
		}
	}
	switch {
	case len(clusters) > 0:
		return fmt.Sprintf(slow, " in "+model.NameList(slices.Compact(clusters)), "a guard reads the files if it has the data grid's user: run an agent "+
			"there or set agents.image, and then oprc-pm rollout restart "+units[0].DeploymentKey+" --cluster "+clusters[0]), true
	case len(volumes) > 0:
		return "are read from the files by the guard, and a backup sends only the differences", false
	case slices.ContainsFunc(units, func(u model.UnitStatus) bool { return u.Served }):
		return fmt.Sprintf(slow, "", "for more, put the class on a volume with a guard"), true
	}
	return "", false
}
