package webhooks

import (
	"path"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
)

// problemKind describes a problem that one event opens and another event closes. severity is the type of the opening
// event, and end is the reason of the closing event.
type problemKind struct {
	severity model.EventType
	end      string
}

// problemKinds maps the reason of an event that opens a problem to the description of that problem.
var problemKinds = map[string]problemKind{
	"ClusterUnhealthy":              {model.EventWarning, "ClusterRecovered"},
	"ClusterDegraded":               {model.EventWarning, "ClusterRecovered"},
	"ClusterUnknown":                {model.EventWarning, "ClusterRecovered"},
	"DiskLow":                       {model.EventWarning, "DiskHasRoom"},
	"ClockWrong":                    {model.EventWarning, "ClockRight"},
	"SiteNeedsUplink":               {model.EventWarning, "SiteStartsOffline"},
	model.ReasonPodsEvicted:         {model.EventWarning, "EvictionEnded"},
	model.ReasonGatewayFailing:      {model.EventWarning, "GatewayRecovered"},
	model.ReasonObjectsNotCopied:    {model.EventWarning, "ObjectsCopied"},
	model.ReasonUnitFailing:         {model.EventWarning, model.ReasonUnitRecovered},
	"UnitDown":                      {model.EventWarning, model.ReasonUnitRecovered},
	"UnitLost":                      {model.EventWarning, model.ReasonUnitRecovered},
	"UnitRefused":                   {model.EventWarning, model.ReasonUnitRecovered},
	model.ReasonVolumeFull:          {model.EventWarning, "VolumeHasRoom"},
	model.ReasonObjectBackupFailed:  {model.EventWarning, model.ReasonObjectBackupRecovered},
	model.ReasonObjectBackupOverdue: {model.EventWarning, model.ReasonObjectBackupRecovered},
	model.ReasonDeliveryStuck:       {model.EventWarning, model.ReasonDeliveryRecovered},
	model.ReasonVolumeHistoryEnded:  {model.EventWarning, model.ReasonLossClosed},
	model.EventFailoverBraked:       {model.EventAlarm, model.EventFailoverResumed},
	model.EventBackupFailed:         {model.EventAlarm, model.EventBackupRecovered},
}

// endedBy returns the events that could have opened the problem that e closes. It returns nil if e closes no problem.
func endedBy(e model.Event) (beginnings []model.Event) {
	for reason, t := range problemKinds {
		if t.end == e.Reason {
			beginning := e
			beginning.Type, beginning.Reason = t.severity, reason
			beginnings = append(beginnings, beginning)
		}
	}
	return beginnings
}

// wants reports whether an event is sent to a webhook. A chat webhook whose filters select a problem also gets the
// event that closes the problem.
func wants(w config.Webhook, e model.Event) bool {
	passesFilters := func(e model.Event) bool { return passes(w, e) }
	return passesFilters(e) || w.Format == config.FormatSlack && slices.ContainsFunc(endedBy(e), passesFilters)
}

// passes reports whether an event passes the webhook's filters.
func passes(w config.Webhook, e model.Event) bool {
	return anyOf(w.Types, func(severity string) bool { return severity == string(e.Type) }) &&
		anyOf(w.Reasons, func(pattern string) bool { return matches(pattern, e.Reason) }) &&
		anyOf(w.Objects, func(object string) bool {
			kind, pattern, _ := strings.Cut(object, "/")
			return kind == e.Kind && matches(pattern, e.Name)
		})
}

// anyOf reports whether any item matches. An empty list matches everything.
func anyOf(list []string, match func(string) bool) bool {
	return len(list) == 0 || slices.ContainsFunc(list, match)
}

// matches matches text against a pattern that the settings have already validated.
func matches(pattern, text string) bool {
	found, err := path.Match(pattern, text)
	return err == nil && found
}
