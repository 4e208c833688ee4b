package webhooks

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// topic is one line of a chat's message: the events with one reason about one subject. All clusters are one subject.
type topic struct {
	last model.Event
	// times counts the events, and those of a group's members as one.
	times    int
	clusters map[string]bool
	// members has the deployments of a group.
	members map[string]bool
	// away is set for the recovery of clusters, and has those that are still unhealthy.
	away []string
}

// topicKey identifies a topic.
type topicKey struct{ subject, reason string }

// groupMoment identifies the events that a group's members have together.
type groupMoment struct {
	group string
	at    int64
}

func keyOf(e model.Event, reason string) topicKey {
	if isOfSites(e) {
		return topicKey{model.EventAboutCluster, reason}
	}
	return topicKey{e.Subject(), reason}
}

// isOfSites reports whether an event is about one cluster.
func isOfSites(e model.Event) bool {
	return e.Kind == model.EventAboutCluster && e.Name != model.AllClusters
}

// newDigest creates one message for a chat from events, of which there must be some. away are the unhealthy clusters.
func newDigest(events []model.Event, away ...string) message {
	topics := topicsOf(events)
	for _, t := range topics {
		if t.last.Reason == "ClusterRecovered" {
			t.away = away
		}
	}
	first, last := events[0], events[len(events)-1]
	return message{
		id: fmt.Sprintf("%d-%d-%x", first.Sequence, last.Sequence, first.At.UnixNano()), at: first.At, sequence: last.Sequence,
		first: first.Sequence, events: uint64(len(events)), text: digestText(topics, first.Sequence-1),
	}
}

// topicsOf returns the topics in the order in which they began. The ends of troubles come last, and only if the
// trouble has not returned, so that the message's last word on a subject is true.
func topicsOf(events []model.Event) []*topic {
	var all []*topic
	byKey, firstMember := map[topicKey]*topic{}, map[groupMoment]string{}
	for _, e := range events {
		key := keyOf(e, e.Reason)
		if e.Group != "" { // the groups of two packages may have the same name
			moment := groupMoment{e.Group, e.At.UnixNano()}
			firstMember[moment] = cmp.Or(firstMember[moment], e.Name)
			key.subject += "/" + firstMember[moment]
		}
		if byKey[key] == nil {
			byKey[key] = &topic{clusters: map[string]bool{}, members: map[string]bool{}}
			all = append(all, byKey[key])
		}
		byKey[key].add(e)
		if end := byKey[keyOf(e, troubles[e.Reason].end)]; end != nil {
			end.withdraw(e)
		}
	}
	var others, ends []*topic
	for _, t := range all {
		switch {
		case t.times == 0:
		case len(endedBy(t.last)) > 0:
			ends = append(ends, t)
		default:
			others = append(others, t)
		}
	}
	return append(others, ends...)
}

func (t *topic) add(e model.Event) {
	if e.Group == "" || !e.At.Equal(t.last.At) {
		t.times++
	}
	t.last, t.members[e.Name] = e, true
	for _, cluster := range e.Where() {
		t.clusters[cluster] = true
	}
}

// withdraw takes back the end of a trouble that e begins again.
func (t *topic) withdraw(e model.Event) {
	for _, cluster := range e.Where() {
		delete(t.clusters, cluster)
	}
	if len(t.clusters) == 0 {
		t.times = 0
	}
}

func (t *topic) line() string {
	e, names := t.last, slices.Sorted(maps.Keys(t.clusters))
	where := model.Counted(len(names), "cluster") + ": " + model.NameList(names)
	subject := e.Subject()
	if e.Group != "" {
		subject += " (" + model.NameList(slices.Sorted(maps.Keys(t.members))) + ")"
	}
	text := subject + ": " + e.Message
	switch {
	case isOfSites(e) && !t.clusters[e.Name]: // the message may name other clusters than the topic has
		text = where
	case isOfSites(e) && len(names) > 1:
		text = where + "; " + e.Name + ": " + e.Message
	case isOfSites(e):
	case len(names) > 1 && e.Unit != "": // the others may have other causes
		text = subject + " in " + where + "; " + e.Cluster + ": " + e.Message
	case len(names) > 1:
		text = subject + " in " + where + "; " + e.Message
	case t.times > 1:
		text = fmt.Sprintf("%s, %d times, last: %s", subject, t.times, e.Message)
	case e.Kind == model.EventAboutDeployment && len(names) == 1:
		text = subject + " in " + names[0] + ": " + e.Message
	}
	if len(t.away) > 0 {
		text += "; still offline: " + model.NameList(t.away)
	}
	return chatLine(e.Type, e.Reason, text)
}

func chatLine(severity model.EventType, reason, text string) string {
	return fmt.Sprintf("%s: %s %s", severity, reason, quote(text))
}

// digestText returns a line for each topic. If they don't fit, it keeps the most severe, and says how to list the
// events, which follow the sequence after.
func digestText(topics []*topic, after uint64) string {
	lines := func() (all []string) {
		for _, t := range topics {
			all = append(all, t.line())
		}
		return all
	}
	if text := strings.Join(lines(), "\n"); len(text) <= longestChat {
		return text
	}
	slices.SortStableFunc(topics, func(a, b *topic) int { return cmp.Compare(severities[b.last.Type], severities[a.last.Type]) })
	const roomForRest = 200
	var text strings.Builder
	left := lines()
	for ; text.Len()+len(left[0]) <= longestChat-roomForRest; left = left[1:] {
		text.WriteString(left[0] + "\n")
	}
	return fmt.Sprintf("%sThis message leaves out %s. To see all, run `oprc-pm get events --since %d --limit 10000`", &text, model.Counted(len(left), "line"), after)
}
