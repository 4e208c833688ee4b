package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// maxReasons limits the number of reasons in one message.
const maxReasons = 3

func waitsFor(clusters fleet, unknown []string) string {
	var parts []string
	if len(clusters) > 0 {
		parts = append(parts, "waiting for "+model.NameList(slices.Sorted(slices.Values(clusters.names()))))
	}
	if len(unknown) > 0 {
		parts = append(parts, "not registered: "+model.NameList(unknown))
	}
	return strings.Join(parts, "; ")
}

func queuedText(changing fleet, unknown []string) string {
	text := "queued for " + model.Counted(changing.count((*Cluster).queued), "cluster") + ", because the leader is busy"
	return strings.TrimPrefix(waitsFor(changing.where((*Cluster).asked), unknown)+"; "+text, "; ")
}

// behindText names the clusters that the rollout has left behind, except those that waitsText already names.
func behindText(behind fleet) string {
	behind = behind.where(func(c *Cluster) bool {
		isNamed := c.backupHasFailed || c.Preparation.unprepared || c.excused
		return !c.missed && !c.frozen() && !isNamed && !c.awaitsDependency()
	})
	switch {
	case len(behind) == 0:
		return ""
	case behind.any(func(c *Cluster) bool { return c.Window != nil }):
		return "behind, and catching up once online in their window: " + behind.String()
	}
	return "behind, and catching up once online: " + behind.String()
}

// HeldClusters is one reason to wait, with the clusters that wait for that reason.
type HeldClusters struct {
	Hold
	Clusters []string
}

func (h HeldClusters) String() string {
	return fmt.Sprintf("held in %s: %s", model.NameList(h.Clusters), h.Text)
}

// held returns the first few reasons why clusters wait. It leaves out those that are not reportable (see
// Hold.IsReportable), and those whose cause equals the parameter except. If the deployments of a group run different
// revisions at a site, the reason why that site waits is always included.
func (r *round) held(except model.RolloutCause) (all []HeldClusters) {
	for i, step := range r.steps {
		hold := step.Hold()
		if hold.Cause != "" && r.all[i].isMixed() {
			hold.Text = "its members run different revisions, and " + hold.Text
		} else if !hold.IsReportable() || hold.Cause == except {
			continue
		}
		if at := slices.IndexFunc(all, func(h HeldClusters) bool { return h.Hold == hold }); at >= 0 {
			all[at].Clusters = append(all[at].Clusters, r.all[i].Name)
		} else if len(all) < maxReasons {
			all = append(all, HeldClusters{hold, []string{r.all[i].Name}})
		}
	}
	return all
}

// waitsText lists why clusters wait, for the status. It leaves out said.cause, because the status message already
// describes that cause.
func (r *round) waitsText(said verdict) string {
	var texts []string
	for _, held := range r.held(said.cause) {
		texts = append(texts, held.String())
	}
	texts = append(texts, r.skippedText(), excusedText(r.all.where(isExcused)), untriedText(r.UntriedMembers, said))
	return strings.Join(slices.DeleteFunc(texts, func(text string) bool { return text == "" }), "; ")
}

// soakText returns the status message for the soak time, in which the changed clusters must keep running before the
// next ones change. It says which clusters have changed, which come next, and when.
func (r *round) soakText() string {
	text := "changed: " + r.all.where(func(c *Cluster) bool { return c.runsUpdate() && (c.Revision == r.Revision || c.InWave) }).String()
	if r.wave.soakLeft > 0 {
		text += fmt.Sprintf("; soaking for %s, until %s at the earliest", FormatDuration(r.Soak.Value()), r.wave.soakEnds.UTC().Format(time.RFC3339))
	}
	if silent := r.wave.unconfirmed.where((*Cluster).isUnresponsive); len(silent) > 0 {
		text += "; waiting for an answer from " + silent.String()
	}
	if r.Check != nil {
		text += "; checking method " + r.Check.Method
	}
	var next fleet
	for _, i := range r.order {
		if r.steps[i].UpdateHold.Cause == model.CauseWave && len(next) < r.pace.size {
			next = append(next, r.all[i])
		}
	}
	switch {
	case len(next) > 0:
		text += "; next: " + next.String()
	case r.needsApproval:
		text += "; next: an approval"
	}
	return text
}

// withReasons appends to a text why units are not running, if known. It omits duplicates.
func withReasons(text string, clusters fleet) string {
	var known, texts []string
	for _, c := range clusters {
		why, quoted := c.why()
		if why == "" || slices.Contains(known, why) || len(texts) == maxReasons {
			continue
		}
		known = append(known, why)
		if c.member != "" && c.online() {
			why = c.member + ": " + why
		}
		switch {
		case quoted:
			why = c.Name + " says " + why
		case len(clusters) > 1:
			why = c.Name + ": " + why
		}
		texts = append(texts, why)
	}
	if len(texts) == 0 {
		return text
	}
	return text + ": " + strings.Join(texts, "; ")
}

// waitsForOffline returns the message for a rollout that waits for clusters that count as offline. when is inserted
// after the word "offline".
func waitsForOffline(clusters fleet, when string) string {
	text := waitsFor(clusters, nil) + ": offline" + when
	if full := clusters.where(func(c *Cluster) bool { return c.VolumeFull != "" }); len(full) > 0 {
		text += " (a volume that is or was full counts as that: " + full.String() + ")"
	}
	if broken := clusters.where(func(c *Cluster) bool { return c.InfrastructureDown }); len(broken) > 0 {
		text += " (a machine or a volume that is down counts as that: " + broken.String() + ")"
	}
	return text
}

// why returns why the cluster's unit of the newest revision is not running, if known. quoted means that the text comes
// from the cluster.
func (c *Cluster) why() (text string, quoted bool) {
	var unit model.UnitStatus
	if c.Unit != nil && c.Has == HasUpdate {
		unit = *c.Unit
	}
	switch {
	case unit.LastError != "":
		return unit.LastError, false
	case c.VolumeFull != "":
		return fullText, false
	case c.InfrastructureDown:
		return cmp.Or(unit.Message, "its machine or its volume is down"), false
	case c.offline():
		return "the cluster is offline", false
	case unit.Phase == model.UnitRunning:
		return "the old version still answers", false
	case c.LastMessage != "":
		return c.LastMessage, true
	}
	return unit.Message, unit.Phase == model.UnitDeploying || unit.Phase == model.UnitDown
}

// FormatDuration formats a duration without the parts that are zero: 10m, not 10m0s.
func FormatDuration(d time.Duration) string {
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}
