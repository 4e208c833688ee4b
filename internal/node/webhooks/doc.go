// Package webhooks posts events to the configured URLs, in CloudEvents 1.0 format, with Standard Webhooks signatures.
// For a webhook that posts to a chat service, it merges each burst of events into one message in Slack's format.
//
// The leader sends the events. Each webhook has a position in the stored events, and continues from there in order, one
// event at a time. A receiver gets each event at least once, and gets the events about one object in their original
// order. Positions that have advanced are replicated every few seconds, so the next leader resends the events after the
// last replicated position. If the store discards old events before they are sent, a special event reports the loss.
//
// This package must not add work for the writers of events. Events are read from the store when they are sent, and a
// slow receiver delays only its own webhook.
//
// Goroutines and locks: while this node leads, one goroutine follows the events, one records positions, and one runs
// for each webhook; Lead waits for them all. One more enforces the timeout of each request. Each webhook holds one page
// of events and one connection. For a chat webhook, that page contains all unsent events.
package webhooks
