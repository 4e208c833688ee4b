// Package health watches the clusters. On the leader it probes every CRM on its own schedule, keeps a circuit breaker
// for each, derives a status, and records changes of that status. On every node it tells readers how old a recorded
// status is, and runs a fresh probe on request.
//
// It must never write while nothing changes, move a deployment, or let one cluster delay another. Other packages decide
// what a status means for deployments.
//
// A run (one call of Run, for one term as the leader) owns one goroutine that schedules, one that records, and one for
// each probe in flight, up to a limit. All have ended when Run returns. One mutex guards the state of a run and is
// never held during a call to a CRM or the store. A cluster's next state after an observation is a pure function, see
// advance. DESIGN.md explains the rules.
package health
