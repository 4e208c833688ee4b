package model

import "time"

// WebhookStatus is the delivery status of a webhook. Its counters reset when the leader changes.
type WebhookStatus struct {
	Name string `json:"name"`
	// Target is the scheme and host that events are posted to. The rest of the URL may be secret.
	Target string `json:"target"`
	// Delivered counts the events that the receiver accepted, and Failed counts failed attempts.
	// Lost counts the events that were dropped for newer ones before delivery.
	Delivered uint64 `json:"delivered"`
	Failed    uint64 `json:"failed"`
	Lost      uint64 `json:"lost"`
	// LastDelivered is when the receiver last accepted an event.
	LastDelivered *time.Time `json:"last_delivered,omitempty"`
	// WaitingSince is the time of the oldest undelivered event, if there is one.
	WaitingSince *time.Time `json:"waiting_since,omitempty"`
	// Error is why delivery failed, and NextAttempt is the time of the next retry.
	Error       string     `json:"error,omitempty"`
	NextAttempt *time.Time `json:"next_attempt,omitempty"`
}

// WebhookTest is the result of sending a test event.
type WebhookTest struct {
	Name   string `json:"name"`
	Target string `json:"target"`
	// Delivered means that the receiver accepted the event. Otherwise Error gives the reason.
	Delivered  bool   `json:"delivered"`
	Error      string `json:"error,omitempty"`
	DurationMS int64  `json:"duration_ms"`
}
