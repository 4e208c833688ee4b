// Package campaign runs a whole control plane under load, on hosts and disks that fail, and checks its behavior. Random
// combinations of faults alternate with calm (fault-free) periods, in which all guarantees must hold.
//
// To understand a round, read these files in order: round.go (the sequence of events), catalogue.go (the faults),
// load.go (what clients do meanwhile), verify.go (what must hold).
package campaign
