// Package storage holds the two contracts of replicated state, and their building blocks: keys,
// documents, commands, results and change events.
//
//   - Tx is what a command runs on: get, put, delete, ordered scan.
//   - Store is what the rest of the program sees: apply a command, view at a
//     consistency, watch, lead.
//
// The drivers are subpackages (bolt, memory, etcd), and each must pass the suite in storagetest.
// The rules of the commands live in fsm. Only their data is declared here, so that proposers
// (httpapi, crm) need not depend on the applier. The package imports only model, and must never
// depend on HTTP, Raft or CRMs.
package storage
