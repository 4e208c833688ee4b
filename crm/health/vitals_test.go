package health

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/model"
)

// TestOnlyCrossingsOfVitalsAreWritten plays the answers of one site in their order.
func TestOnlyCrossingsOfVitalsAreWritten(t *testing.T) {
	t.Parallel()
	disk := func(claim string, percent int64, partial bool) kube.Vitals {
		space := model.DiskSpace{Used: percent, Free: 100 - percent}
		return kube.Vitals{Vitals: tunnel.Vitals{Disk: &model.SiteDisk{DiskSpace: space, Claim: claim, Shared: claim == "agent"}, Partial: partial}}
	}
	var before *model.SiteVitals
	for i, step := range []struct {
		found            kube.Vitals
		event, attention string
	}{
		{kube.Vitals{}, "", ""},
		{disk("till", 79, false), "", ""},
		{disk("till", 80, false), "DiskLow", "kubectl edit pvc till"},
		{disk("agent", 5, true), "", "claim till is 80 % full"},
		{disk("agent", 76, false), "", "a larger claim does not help"},
		{disk("agent", 75, true), "DiskHasRoom", ""},
		{disk("agent", 79, false), "", ""},
		{kube.Vitals{ClockAhead: 5 * time.Minute}, "", ""},
		{kube.Vitals{ClockAhead: -time.Hour}, "ClockWrong", "1h0m0s behind"},
		{kube.Vitals{ClockAhead: 299 * time.Second}, "", "4m59s ahead"},
		{kube.Vitals{}, "ClockRight", ""},
		{kube.Vitals{Vitals: tunnel.Vitals{EvictedFor: "disk"}}, "PodsEvicted", "disk is almost full"},
		{kube.Vitals{}, "EvictionEnded", ""},
	} {
		now, reasons := evaluateVitals(before, step.found, time.Unix(int64(i), 0)), ""
		for _, event := range vitalEvents(before, now, "edge") {
			reasons += event.Reason
		}
		isWritten := significant(model.ClusterHealth{Vitals: before}, model.ClusterHealth{Vitals: now})
		if reasons != step.event || isWritten != (step.event != "") {
			t.Errorf("step %d: got the events %q and a write: %v, want %q", i, reasons, isWritten, step.event)
		}
		if !strings.Contains(now.Attention, step.attention) || step.attention == "" && now.Attention != "" {
			t.Errorf("step %d: got %q, want %q", i, now.Attention, step.attention)
		}
		before = now
	}
}

// Fault: The fullest disk of a site belongs to a deployment in another project.
// Expected: Users of single projects get the advice without the claim's name, and the others keep it.
func TestAdviceHidesItsClaim(t *testing.T) {
	t.Parallel()
	var found kube.Vitals
	found.Disk = &model.SiteDisk{DiskSpace: model.DiskSpace{Used: 90, Free: 10}, Claim: "layoffs"}
	whole := model.ClusterHealth{Status: model.ClusterHealthy, Vitals: evaluateVitals(nil, found, time.Now())}
	whole.Trouble = model.WorstTrouble("shop", whole, nil)
	shown, err := json.Marshal(whole.WithoutClaim())
	if err != nil || strings.Contains(string(shown), "layoffs") || strings.Count(string(shown), "the disk of a claim is 90 % full") != 2 {
		t.Errorf("got %s, %v", shown, err)
	}
	if whole.Vitals.Disk.Claim != "layoffs" || !strings.Contains(whole.Vitals.Attention, "layoffs") {
		t.Errorf("the original has changed to %+v", whole.Vitals)
	}
}
