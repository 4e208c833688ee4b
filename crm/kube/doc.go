// Package kube accesses the Kubernetes namespace in which a platform's CRM creates its units. The CRM itself can only
// create and delete a unit. Through the CRM's resource, the ClassRuntime, and the Deployments derived from it, this
// package changes a unit in place, observes its pods, and stops it cleanly. It also calls the methods of classes, and
// reads and writes their objects, for users.
//
// DESIGN.md says which field manager owns what, in which order the package writes, and which rules protect objects.
//
// Guarantees: no change stops a data grid that holds objects in memory. No call deletes a PersistentVolumeClaim that
// may hold objects, or names existing data as its source, unless a restore has first saved those objects in a backup. A
// pod that has ended counts as gone. The package owns the few fields that it sets and leaves all others to the CRM.
// Every call is idempotent and writes nothing if the state is already correct. Every error has a kind (use errors.Is
// with ErrNotFound and the others). Invoke, RunningGrid and OpenShard are the exceptions: a method runs at most once
// for each Invoke, and these three report problems of the data grid as a *model.Error.
//
// The package also tells a control plane node whether its StatefulSet is scaling it away.
//
// Out of scope: when and why a unit changes, and the CRM's own calls.
//
// It keeps a few connections to data grids until they are idle or the Namespace is closed. If a kubeconfig names client
// certificate files, client-go runs a goroutine to reload them.
package kube
