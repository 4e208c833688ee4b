package webhooks

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/model"
)

const (
	// typePrefix followed by an event's reason forms the type of a CloudEvent.
	typePrefix = "io.oaas.pm."
	// reasonLost and reasonTest are the reasons of events that are not in the store.
	reasonLost = "EventsLost"
	reasonTest = "WebhookTest"

	contentType = "application/cloudevents+json; charset=utf-8"
)

// message is an event that is being sent.
type message struct {
	// id is unique to the event, and stays the same when the event is resent.
	id string
	// at is the time of the event.
	at time.Time
	// sequence is the event's sequence, or that of the last event that the message covers.
	sequence uint64
	// lost is the number of events that the message reports as lost, which means that they will never be sent to the
	// webhook.
	lost uint64
	// events is the number of events that the message reports. first is the sequence number of the first event that the
	// message covers.
	events, first uint64
	// body is the CloudEvents JSON, for programs. text is the form for a chat webhook.
	body []byte
	text string
}

// cloudEvent is the JSON format of CloudEvents 1.0, with the extensions for sequence and severity.
type cloudEvent struct {
	SpecVersion     string    `json:"specversion"`
	ID              string    `json:"id"`
	Source          string    `json:"source"`
	Type            string    `json:"type"`
	Subject         string    `json:"subject,omitempty"`
	Time            time.Time `json:"time"`
	DataContentType string    `json:"datacontenttype"`
	Sequence        string    `json:"sequence,omitempty"`
	SeverityText    string    `json:"severitytext"`
	SeverityNumber  int       `json:"severitynumber"`
	Data            any       `json:"data"`
}

// severities maps event types to OpenTelemetry severity numbers.
var severities = map[model.EventType]int{model.EventNormal: 9, model.EventWarning: 13, model.EventAlarm: 17}

// source identifies the control plane that the events come from.
func source(clusterID string) string { return "/oprc-pm/" + clusterID }

func encode(e cloudEvent, severity model.EventType) ([]byte, error) {
	e.SpecVersion, e.DataContentType = "1.0", "application/json"
	e.SeverityText, e.SeverityNumber = strings.ToUpper(string(severity)), severities[severity]
	body, err := json.Marshal(e)
	if err != nil {
		return nil, fmt.Errorf("encode event %s: %w", e.ID, err)
	}
	return body, nil
}

// newMessage creates a message from a stored event. The event's sequence alone cannot be the id,
// because another event may reuse it after a restore.
func newMessage(clusterID string, e model.Event, document []byte) (message, error) {
	m := message{id: fmt.Sprintf("%d-%x", e.Sequence, e.At.UnixNano()), at: e.At, sequence: e.Sequence, events: 1, first: e.Sequence}
	var err error
	m.body, err = encode(cloudEvent{
		ID: m.id, Source: source(clusterID), Type: typePrefix + e.Reason, Subject: e.Kind + "/" + e.Name, Time: e.At.UTC(),
		Sequence: fmt.Sprintf("%020d", e.Sequence), Data: json.RawMessage(document),
	}, e.Type)
	return m, err
}

// lostEvents is the data of a message about lost events.
type lostEvents struct {
	// First and Last are the sequence numbers of the first and the last lost event.
	First   uint64 `json:"first"`
	Last    uint64 `json:"last"`
	Message string `json:"message"`
}

// newLostEventsMessage creates a message that reports that the events from first to last will not be sent, and why. at
// is the time of the oldest event that is still waiting to be sent.
func newLostEventsMessage(clusterID string, first, last uint64, at time.Time, why string) (message, error) {
	m := message{id: fmt.Sprintf("lost-%d-%d-%x", first, last, at.UnixNano()), at: at, sequence: last, lost: last - first + 1, first: first}
	text := model.Counted(int(m.lost), "event") + " " + why //nolint:gosec // a count
	m.text = chatLine(model.EventAlarm, reasonLost, text)
	var err error
	m.body, err = encode(cloudEvent{
		ID: m.id, Source: source(clusterID), Type: typePrefix + reasonLost, Time: at.UTC(), Sequence: fmt.Sprintf("%020d", last),
		Data: lostEvents{first, last, text},
	}, model.EventAlarm)
	return m, err
}

// newTest creates a test event.
func newTest(clusterID, id string, at time.Time) (message, error) {
	const text = "this is a test of the webhook"
	m := message{id: "test-" + id, at: at, text: chatLine(model.EventNormal, reasonTest, text)}
	var err error
	m.body, err = encode(cloudEvent{
		ID: m.id, Source: source(clusterID), Type: typePrefix + reasonTest, Time: at.UTC(),
		Data: map[string]string{"message": text},
	}, model.EventNormal)
	return m, err
}
