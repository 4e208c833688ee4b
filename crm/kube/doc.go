// Package kube is the way to the Kubernetes namespace in which a platform's CRM
// makes its units. The CRM itself can only make a unit and delete it; by way of
// its resource, the ClassRuntime, and of the Deployments it makes of it, a unit
// is changed in place, its pods are seen, and it is ended cleanly.
//
// What it promises: no change ends a data grid that holds objects in memory, and no call deletes
// a bound claim.
// It owns the few fields that it sets and leaves all others to the
// CRM. Each call may be repeated, and what is as it should be is not written. An
// error says which kind it is (errors.Is with ErrNotFound and the others).
//
// Beside that it tells a node of the control plane whether the StatefulSet that it is
// a pod of goes on with it.
//
// What must not come in: when and why a unit changes, and the CRM's own calls.
//
// Goroutines and locks: none of its own. The library keeps a goroutine while a
// kubeconfig names files with a client certificate, to notice a new one.
package kube
