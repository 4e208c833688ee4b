// Package drift compares what CRMs hold with what is recorded. It periodically lists the records of
// each cluster and finds lost units, units whose condition changed, and units without a record
// (orphans).
//
// The only thing it repairs itself is orphans, and only if the policy says so. Findings about
// recorded units go to the dispatcher, as if the dispatcher had polled them. While everything
// matches the records, nothing is written.
//
// It must never touch a recorded unit, in any phase. Nor may it touch a unit that was never
// recorded here, because a CRM may have other clients.
//
// An unknown unit cannot be one that we are just creating, because the dispatcher records an intent
// before it makes the call. The list is fetched first, and then the inventory catches up with
// everything committed by then. A unit is unknown only if it is in the inventory neither before nor
// after the list. Still, a list may be stale or shift between pages, so one check proves nothing. A
// unit counts as lost or as an orphan only after two checks in a row, and a lost unit is also
// confirmed by asking the CRM for it by name.
//
// Run owns one goroutine per cluster, so a hung CRM delays no other, and waits for them before it
// returns. A cluster's findings belong to its goroutine. One mutex guards the set of clusters to
// check early; it is never held during I/O.
package drift
