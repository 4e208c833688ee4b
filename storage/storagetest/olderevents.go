package storagetest

import (
	"slices"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// testOlderEvents checks that rare events outlast frequent ones, in every order of reading, and that a backup carries
// them.
func testOlderEvents(e *env) {
	const batch = 500
	often := about("d", "Often")
	flood := func(count int) {
		for range count / batch {
			e.accept(storage.RecordEvents{Events: slices.Repeat([]model.Event{often}, batch)})
		}
	}
	needs := func(what string, after time.Duration, want bool) {
		got := read(e, func(r storage.Reader) (bool, error) { return storage.NeedsOlderEvents(r, often.At.Add(after)) })
		same(e, what, want, got)
	}
	e.accept(storage.RecordEvents{Events: []model.Event{about("d", "First"), about("d", "Second")}})
	needs("the need with few events", 0, false)
	flood(storage.MaxEvents / 2)
	needs("the need after two weeks", 14*24*time.Hour, true)
	needs("the need after 16 days", 16*24*time.Hour, false)
	e.accept(storage.KeepOlderEvents{})
	needs("the need after the command", 0, false)
	flood(storage.MaxEvents / 2)

	file, header := e.save()
	same(e, "format of the backup", storage.OlderEventsFormat, header.Format)
	restored := e.suite.env(e.T, e.open(e.T))
	restored.restoreAccess(file, false)
	for _, e := range []*env{e, restored} {
		reasons := func(q storage.EventQuery) (list []string) {
			for _, event := range e.events(q) {
				list = append(list, event.Reason)
			}
			return list
		}
		same(e, "the oldest", []string{"First", "Second", "Often"}, reasons(storage.EventQuery{Limit: 3}))
		same(e, "backwards", []string{"Often", "Second", "First"}, reasons(storage.EventQuery{NewestFirst: true, Before: 4}))
		same(e, "the last page", []string{"First"}, reasons(storage.EventQuery{NewestFirst: true, Before: 2}))
		same(e, "between bounds", []string{"Second"}, reasons(storage.EventQuery{NewestFirst: true, After: 1, Before: 3}))
	}
}
