package storage

// EventsSentKey holds how far events were sent to each webhook. It has EventSequenceKey as a
// prefix, because releases that do not know it still copy all keys with that prefix from a shared
// etcd.
var EventsSentKey = []byte("system/event_sequence_sent")

// MaxSent is how many webhooks are remembered in addition to those that the leader sends to.
const MaxSent = 100

// Sent is how far events were sent to a webhook.
type Sent struct {
	Webhook string
	// Sequence is the sequence up to which no event needs to be sent again.
	Sequence uint64
}

// EventsSent returns how far events were sent, by the names of webhooks.
func EventsSent(r Reader) (map[string]uint64, error) {
	sent, _, err := readJSON[map[string]uint64](r, EventsSentKey)
	return sent, err
}
