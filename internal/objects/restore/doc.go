// Package restore replaces the objects on a deployment's volume in one cluster with those of a backup. A request stores
// a record (storage.ObjectRestore), and the leader's [Restorer] runs its steps:
//
//  1. Filling: a temporary, isolated data grid writes the backup to a second claim (PersistentVolumeClaim), while the
//     class keeps serving (fill.go). A restore to a time first merges that backup (merge.go).
//  2. Switching: the second claim becomes the live one, and the unit's data grid moves there.
//  3. Saving: an isolated data grid reads the replaced claim into a backup (save.go).
//
// A recovery brings back the entries that a site has lost, for example when its disk was replaced. It runs a step of
// its own before and after those three, and skips the three if it can import the entries instead (recovery.go,
// replaced_sites.go).
//
// Guarantees: no caller sees a partly restored backup. A restore never returns to Filling after Switching. A claim with
// replaced objects is deleted only by a later restore, and only once a backup has them. Each step is recorded before it
// begins and may be repeated, so any leader can continue.
//
// Package choice decides which backup a user means. Package crm/kube makes the calls to Kubernetes, and package crm/rollout delays changes to the unit meanwhile.
//
// Goroutines: Restorer.Lead owns them, and waits for them before it returns.
package restore
