package fsm

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/storage"
)

// TestRecordSent: a leader's report updates its own webhooks and keeps the others. Above the limit,
// the webhooks that are furthest behind are dropped.
func TestRecordSent(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	record := func(want storage.Outcome, webhooks ...storage.Sent) {
		t.Helper()
		results, events := w.run(storage.Proposal{Request: storage.Request{Command: storage.RecordSent{Webhooks: webhooks}}})
		if results[0].Outcome != want || results[0].Code != "" || len(events) > 0 {
			t.Errorf("%v: got %+v and %d events, want %v", webhooks, results[0], len(events), want)
		}
	}
	sent := func() (sent map[string]uint64) {
		t.Helper()
		w.view(func(r storage.Reader) (err error) {
			sent, err = storage.EventsSent(r)
			return err
		})
		return sent
	}
	record(storage.Unchanged)
	record(storage.Updated, storage.Sent{Webhook: "pager", Sequence: 5}, storage.Sent{Webhook: "chat", Sequence: 3})
	record(storage.Updated, storage.Sent{Webhook: "pager", Sequence: 7})
	record(storage.Unchanged, storage.Sent{Webhook: "pager", Sequence: 7})
	if diff := cmp.Diff(map[string]uint64{"pager": 7, "chat": 3}, sent()); diff != "" {
		t.Errorf("sent (-want +got):\n%s", diff)
	}
	for i := range storage.MaxSent {
		record(storage.Updated, storage.Sent{Webhook: fmt.Sprint("hook", i), Sequence: 4})
	}
	got := sent()
	_, behind := got["chat"]
	if _, ahead := got["pager"]; len(got) != storage.MaxSent || behind || !ahead {
		t.Errorf("%d are kept, chat %t, pager %t; want %d, without chat, which is furthest behind", len(got), behind, ahead, storage.MaxSent)
	}
}
