// Package objects lists, exports, imports and copies the objects of data grids. DESIGN.md describes the packages
// below it.
//
// It has three parts:
//   - [List], [Exporter] and [Import] run on a node, and reach a data grid through a [Shard].
//     [Resuming] makes one outlast its connection. A restore uses [Fill].
//   - [Writer], [Reader], [CheckFile] and [CheckExport] handle files (file_*.go). The form of one
//     line belongs to [model.Object].
//   - [Gateway] copies through the platform's gateway, from the command line (gateway*.go).
//
// What it promises: an export keeps every byte, and ends with its count only if it is whole. Each
// written object is read back, none is deleted, and one that differs is replaced only on request. So
// an import or a copy may be interrupted and repeated, and it goes on after an object that fails.
// Memory does not grow with the number of objects, except for one hash each in CheckFile.
//
// What must not come in: the control plane's API and store, Kubernetes and gRPC.
//
// Goroutines: each function waits for its goroutines before it returns.
package objects
