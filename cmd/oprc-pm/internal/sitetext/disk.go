package sitetext

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/model"
)

// Disk describes the fullest disk of a site. It returns "" for a cluster without an agent.
func Disk(h model.ClusterHealth, now time.Time) string {
	switch v := h.Vitals; {
	case h.Agent == nil:
		return ""
	case v == nil || v.Disk == nil:
		return "unknown"
	default:
		return fmt.Sprintf("%d %% full, %s free (%s ago)", v.Disk.Percent(), SizeText(v.Disk.Free), cli.Age(now, &v.At))
	}
}

// Clock says how far off the clock of a site is, or returns "".
func Clock(h model.ClusterHealth) string {
	if h.Vitals == nil {
		return ""
	}
	return h.Vitals.ClockText()
}

// Attention returns what the vitals of a site ask a person to do, or "".
func Attention(h model.ClusterHealth) string {
	return cli.Optional(h.Vitals).Attention
}

// onVolumes returns the wanted units that have served from a volume.
func onVolumes(units []model.UnitStatus) []model.UnitStatus {
	return slices.DeleteFunc(slices.Clone(units), func(u model.UnitStatus) bool {
		return u.Volume == nil || !u.Served || u.Phase == model.UnitDeleting || u.Reason == model.ReasonHandedOver
	})
}

// losses says what a power cut loses.
var losses = map[model.VolumeSync]string{
	model.SyncAlways: "no acknowledged write", model.SyncPeriodic: "about a second of writes", "": "up to 35 s of writes",
}

func loss(u model.UnitStatus) string {
	if u.Disk.Full == model.FullEarlier {
		return "the writes since its volume was full"
	}
	return losses[u.Disk.Sync]
}

// PowerCut says what a power cut would lose of a deployment, and where to find the steps that improve it. It returns ""
// if no unit has a volume.
func PowerCut(units []model.UnitStatus) string {
	clusters, steps := map[string][]string{}, ""
	for _, u := range onVolumes(units) {
		clusters[loss(u)] = append(clusters[loss(u)], u.Cluster)
		if steps == "" && loss(u) != losses[u.Volume.Sync()] {
			steps = "; for the steps, see oprc-pm describe cluster " + u.Cluster
		}
	}
	parts := slices.Sorted(maps.Keys(clusters))
	if len(parts) == 0 {
		return ""
	}
	for i := 0; len(parts) > 1 && i < len(parts); i++ {
		parts[i] += " in " + model.NameList(clusters[parts[i]])
	}
	return "loses " + strings.Join(parts, "; ") + steps
}

// Volumes lists what a power cut would lose in a cluster, and the lines for a shell that improve it.
func Volumes(c model.ClusterInfo, units []model.UnitStatus) (t cli.Table, steps []string) {
	t.Header = []string{"DEPLOYMENT", "CLAIM", "A POWER CUT LOSES", "WHY"}
	for _, u := range onVolumes(units) {
		why, own := volumeAdvice(c.Health, u)
		if u.Disk.Sync == "" {
			own = slices.Insert(own, 0, "# if a disk has been full since its data grid started, a restart may delete writes; see docs/disks.md")
		}
		t.Rows = append(t.Rows, []string{cli.Cell(u.DeploymentKey), cli.Cell(u.LiveClaim()), loss(u), cli.Cell(why)})
		for _, step := range own {
			if step = cli.Cell(step); !slices.Contains(steps, step) {
				steps = append(steps, step)
			}
		}
	}
	return t, steps
}

func volumeAdvice(h model.ClusterHealth, u model.UnitStatus) (why string, steps []string) {
	restart := fmt.Sprintf("oprc-pm rollout restart %s --cluster %s  # calls fail while its data grid restarts", u.DeploymentKey, u.Cluster)
	switch d := u.Disk; {
	case d.Full == model.FullEarlier:
		return "its data grid has run on after a full volume", RescueSteps(u)
	case d.Full == model.FullNow && d.Reason != "" && d.Reason != model.ReasonOtherFileSystem:
		return "its volume is full, and its guard may be unable to restart it", RescueSteps(u)
	case d.Full == model.FullNow:
		return "its volume is full, so writes fail", []string{"# make room on the disk, and run this command again: it prints more steps if a guard could not restart its data grid"}
	case d.Sync == model.SyncAlways:
		return "", nil
	case d.Reason == model.ReasonNotMarked:
		return "its guard could not mark the files", []string{"# only the owner of the files can mark them: let the namespace admit containers of user 0, as the data grid is one", restart}
	case d.Reason == model.ReasonOtherFileSystem:
		return "its file system is neither ext4 nor XFS", []string{"# move " + u.DeploymentKey + " to a storage class with ext4 or XFS"}
	case d.Reason == model.ReasonGuardSilent:
		return "its guard has not answered", []string{"# if a guard stays silent, read the log of the container volume-guard in its data grid's pod"}
	case d.Reason != "":
		return "it has no working guard: " + d.Message, []string{"# remove the cause that the table names", restart}
	case d.Sync == model.SyncPeriodic:
		return "it has odgm.volume.sync: periodic", nil
	case h.Agent == nil:
		return "it has no guard", []string{
			"# set agents.image on the nodes; if the deployment is older than release 1.0, run oprc-pm clusters join " + u.Cluster + ", and apply the output", restart,
		}
	case h.Vitals == nil || h.Vitals.Disk == nil:
		return "it has no guard", []string{"# only an agent that runs in a pod provides an image for guards; see docs/sites.md", restart}
	case h.Vitals.DiskLow:
		return "it has no guard, and its volume may have been full", RescueSteps(u)
	}
	return "it has no guard", []string{restart}
}

// RescueSteps returns the lines for a shell that restart a data grid after a full volume, and keep its objects.
func RescueSteps(u model.UnitStatus) []string {
	saved := ""
	if u.Disk.Backup != "" {
		saved = "; backup " + u.Disk.Backup + " has its objects, but not the writes after that backup"
	}
	which, file := u.DeploymentKey+" --cluster "+u.Cluster, u.DeploymentKey+"-"+u.Cluster+".jsonl"
	return []string{
		"# stop the applications that write to " + u.DeploymentKey + ", and make room on the disk" + saved,
		"oprc-pm objects export " + which + " -f " + file + " &&",
		"oprc-pm rollout restart " + which + " --yes --wait &&",
		"oprc-pm objects import " + which + " -f " + file + " --overwrite  # objects that were deleted lately may be back",
	}
}
