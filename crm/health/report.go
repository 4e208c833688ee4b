package health

import (
	"cmp"
	"fmt"
	"math"
	"strings"
	"time"
	"unicode"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/model"
)

// Length limits for strings in a CRM's health report, because they end up in the replicated log.
const (
	maxName    = 253
	maxVersion = 100
	maxMessage = 500
)

// sanitise drops impossible values from a CRM's report, and truncates long ones.
func sanitise(report model.ClusterHealth, name string) model.ClusterHealth {
	clean := model.ClusterHealth{
		ClusterName: printable(report.ClusterName, maxName), Status: status(report.Status),
		NodeCount: report.NodeCount, ReadyNodes: report.ReadyNodes,
		Availability: share(report.Availability), Message: printable(report.Message, maxMessage), InPlace: report.InPlace, AccessUnknown: report.AccessUnknown, Unwatched: report.Unwatched,
	}
	clean.ClusterName = cmp.Or(clean.ClusterName, name)
	if report.Reason == crm.ReasonNoKubernetes { // this reason comes from the client; all others are determined here
		clean.Reason = report.Reason
	}
	if report.CRMVersion != nil {
		clean.CRMVersion = new(printable(*report.CRMVersion, maxVersion))
	}
	if load := report.Load; load != nil {
		clean.Load = &model.ClusterLoad{Units: load.Units, Capacity: load.Capacity, CPU: share(load.CPU), Memory: share(load.Memory)}
	}
	return clean
}

// status maps a CRM's status to one of ours. Unrecognized values become Unknown.
func status(word string) string {
	for _, known := range []string{model.ClusterHealthy, model.ClusterDegraded, model.ClusterUnhealthy} {
		if strings.EqualFold(word, known) {
			return known
		}
	}
	return model.ClusterUnknown
}

// share returns value if it is a number from 0 to 1, and otherwise nil.
func share(value *float64) *float64 {
	if value == nil || math.IsNaN(*value) || *value < 0 || *value > 1 {
		return nil
	}
	return value
}

// printable truncates a text and drops unprintable characters.
func printable(text string, most int) string {
	if len(text) > most {
		text = text[:most]
	}
	return strings.Map(func(r rune) rune {
		if r == unicode.ReplacementChar || !unicode.IsPrint(r) {
			return -1
		}
		return r
	}, strings.ToValidUTF8(text, ""))
}

// assess returns the verdict (a status with a reason and a message) that one answered probe suggests.
func assess(cfg Config, report model.ClusterHealth, took time.Duration) verdict {
	explain := func(otherwise string) string {
		return cmp.Or(report.Message, otherwise)
	}
	switch {
	case report.ReadyNodes != nil && *report.ReadyNodes == 0:
		return verdict{model.ClusterUnhealthy, ReasonNoReadyNodes, explain("no node is ready")}
	case report.Status == model.ClusterUnhealthy:
		return verdict{model.ClusterUnhealthy, ReasonReportedUnhealthy, explain("the CRM reports it unhealthy")}
	case report.Status == model.ClusterDegraded:
		return verdict{model.ClusterDegraded, ReasonReportedDegraded, explain("the CRM reports it degraded")}
	case report.Status != model.ClusterHealthy:
		return verdict{model.ClusterUnknown, ReasonReportedUnknown, explain("the CRM does not say how it is")}
	case cfg.SlowAfter > 0 && took > cfg.SlowAfter:
		return verdict{model.ClusterDegraded, ReasonSlow, fmt.Sprintf("answers take longer than %s", cfg.SlowAfter)}
	}
	if report.Reason != "" {
		return verdict{model.ClusterHealthy, report.Reason, report.Message}
	}
	return verdict{status: model.ClusterHealthy}
}

// takeFigures copies everything but the status from a report. The numbers are kept when contact is
// lost: they show how large the cluster was, and the number of clusters that a deployment needs
// must not depend on which of them is down.
func (s *state) takeFigures(report model.ClusterHealth) {
	s.health.ClusterName, s.health.CRMVersion = report.ClusterName, report.CRMVersion
	s.health.NodeCount, s.health.ReadyNodes, s.health.InPlace = report.NodeCount, report.ReadyNodes, report.InPlace
	s.health.Availability, s.health.Load, s.health.AccessUnknown = report.Availability, report.Load, report.AccessUnknown
	s.health.Unwatched, s.health.OfflineStart = report.Unwatched, report.OfflineStart
}

// These are the minimum differences from the recorded value at which a number is recorded again. Rounding would not do:
// a number that hovers around a rounding boundary would be written at every probe.
const (
	availabilityStep = 0.001
	loadStep         = 0.1
)

// significant reports whether now differs enough from the recorded health to be written. Times, CRM
// messages and the CRM's unit count do not trigger a write; they are only written along with other
// changes.
func significant(recorded, now model.ClusterHealth) bool {
	lostSite := now.Agent != nil && now.Circuit == model.CircuitOpen // its message says which part has failed
	return (saysWhatToDo(now.Reason) || lostSite) && recorded.Message != now.Message || recorded.Status != now.Status || recorded.Reason != now.Reason || recorded.Circuit != now.Circuit ||
		recorded.ClusterName != now.ClusterName || differ(recorded.CRMVersion, now.CRMVersion) ||
		recorded.InPlace != now.InPlace || recorded.AccessUnknown != now.AccessUnknown || recorded.Unwatched != now.Unwatched ||
		differ(recorded.Fence, now.Fence) || differ(recorded.NodeCount, now.NodeCount) || differ(recorded.ReadyNodes, now.ReadyNodes) ||
		apart(recorded.Availability, now.Availability, availabilityStep) ||
		loadDiffers(recorded.Load, now.Load) || agentDiffers(recorded.Agent, now.Agent) || offlineStartDiffers(recorded.OfflineStart, now.OfflineStart) ||
		len(vitalEvents(recorded.Vitals, now.Vitals, "")) > 0
}

// saysWhatToDo reports whether the health message that comes with this reason names something that an operator must fix
// on the control plane's nodes.
func saysWhatToDo(reason string) bool {
	return reason == ReasonNoClient || reason == crm.ReasonNoKubernetes
}

func loadDiffers(recorded, now *model.ClusterLoad) bool {
	if recorded == nil || now == nil {
		return recorded != now
	}
	return differ(recorded.Capacity, now.Capacity) ||
		(recorded.Units == nil) != (now.Units == nil) ||
		apart(recorded.CPU, now.CPU, loadStep) || apart(recorded.Memory, now.Memory, loadStep)
}

func differ[T comparable](a, b *T) bool {
	if a == nil || b == nil {
		return a != b
	}
	return *a != *b
}

func apart(a, b *float64, step float64) bool {
	if a == nil || b == nil {
		return a != b
	}
	// Slightly less than the step, because binary fractions cannot represent every step exactly.
	return math.Abs(*a-*b) >= step*(1-1e-6)
}

// severity orders statuses, the best first.
var severity = map[string]int{
	"": 0, model.ClusterHealthy: 1, model.ClusterDegraded: 2, model.ClusterUnknown: 3, model.ClusterUnhealthy: 4,
}

func worse(a, b string) string {
	if severity[a] >= severity[b] {
		return a
	}
	return b
}
