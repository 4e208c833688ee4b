// Package objects lists, exports, imports and copies the objects of data grids. DESIGN.md describes its
// subpackages.
//
// It has three parts:
//   - [List], [Exporter] and [Import] run on a node, and reach a data grid through a [Shard].
//     [NewReconnectingShard] makes a Shard survive a lost connection. A restore uses [WriteInBatches].
//   - [Writer], [Reader], [CheckFile] and [CheckExport] handle files (file_*.go). [model.Object]
//     defines the format of a single line.
//   - [Gateway] copies through the platform's gateway, from the command line (gateway*.go).
//
// Guarantees: an export keeps every byte, and ends with its object count only if it is complete. Each
// written object is read back, no object is deleted, and an object that differs is replaced only on
// request. So an import or a copy may be interrupted and repeated, and it continues after an object
// that fails. Memory does not grow with the number of objects, except for one hash each in CheckFile.
//
// This package must not depend on the control plane's API and store, on Kubernetes, or on gRPC.
//
// Goroutines: each function waits for its goroutines before it returns.
package objects
