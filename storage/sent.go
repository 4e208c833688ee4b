package storage

import (
	"encoding/json"
	"fmt"
)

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
	value, err := r.Get(EventsSentKey)
	if err != nil || value == nil {
		return nil, err
	}
	var sent map[string]uint64
	if err := json.Unmarshal(value, &sent); err != nil {
		return nil, fmt.Errorf("read %s: %w", EventsSentKey, err)
	}
	return sent, nil
}
