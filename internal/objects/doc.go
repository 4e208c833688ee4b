// Package objects copies objects between collections through the platform's gateway.
//
// What it promises: the source is only read, each copy is read back, and an object that differs in
// the target is replaced only on request. So a copy may be interrupted and repeated.
//
// What must not come in: the control plane's API and store.
//
// Goroutines: Copy waits for its goroutines before it returns.
package objects
