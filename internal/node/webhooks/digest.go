package webhooks

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// topic is one line of a chat message. It merges the events that have the same reason and subject. For this purpose,
// all clusters count as one subject.
type topic struct {
	last model.Event
	// times counts the events. Simultaneous events about the deployments of one group (deployments that share a
	// rollout) count as one event.
	times    int
	clusters map[string]bool
	// members holds the names of the deployments, if the events are about a group.
	members map[string]bool
	// away lists the clusters that are still unhealthy. It is set only if the topic is the recovery of clusters.
	away []string
}

// topicKey identifies a topic.
type topicKey struct{ subject, reason string }

// groupMoment identifies the events that were recorded at the same time for the deployments of one group.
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

// newDigest merges events, which must not be empty, into one chat message. away lists the clusters that are unhealthy.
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

// topicsOf groups events into topics, in the order of their first events. Topics that report a recovery from a problem
// come last, and are left out if that problem has returned, so that the message's last line about a subject is still
// true.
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
		if end := byKey[keyOf(e, problemKinds[e.Reason].end)]; end != nil {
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

// withdraw removes the clusters of e from the recovery topic t, because e reports that the problem has returned there.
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

// digestText returns a line for each topic. If the lines don't fit in one message, it keeps the most severe ones, and
// adds the command that lists all events. after is the sequence number just before the first event.
func digestText(topics []*topic, after uint64) string {
	lines := func() (all []string) {
		for _, t := range topics {
			all = append(all, t.line())
		}
		return all
	}
	if text := strings.Join(lines(), "\n"); len(text) <= maxChatBytes {
		return text
	}
	slices.SortStableFunc(topics, func(a, b *topic) int { return cmp.Compare(severities[b.last.Type], severities[a.last.Type]) })
	const roomForRest = 200
	var text strings.Builder
	left := lines()
	for ; text.Len()+len(left[0]) <= maxChatBytes-roomForRest; left = left[1:] {
		text.WriteString(left[0] + "\n")
	}
	return fmt.Sprintf("%sThis message leaves out %s. To see all, run `oprc-pm get events --since %d --limit 10000`", &text, model.Counted(len(left), "line"), after)
}
