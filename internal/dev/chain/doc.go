// Package chain simulates a year of releases to a chain of shops, in synthetic time. The state-space searches that test
// rollouts allow only a few applies, so they never find the bugs that need a long history.
//
// The simulation runs the real API, leader loops and backups, with a simulated platform at each site. Simulated users
// play scenarios through the API. A checker sees their commands, the API's responses, the backups, and which version
// responds at each site. The checker shares no code with the rollout rules that it checks.
//
// The year is simulated once with one class, and once with three classes in one group.
//
// The package has no code outside its tests.
package chain
