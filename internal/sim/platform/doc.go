// Package platform simulates the real platform: the CRM of each cluster, the Kubernetes that it
// writes to, data grids that hold objects in memory, and the gateways through which clients reach
// them. It reproduces the platform's quirks on purpose, so that tests of the control plane can
// count what would have been lost.
//
// It is a model, not a server: package sim adds gRPC, HTTP, faults and a journal. It must not
// depend on any part of the control plane except package model.
//
// Nothing runs in the background. Future events wait in a queue, ordered by time, and each call
// first runs the events that are due (Platform.enter). So the state depends only on the clock,
// which a test may advance.
//
// Locks: each platform has one mutex, Platform.mu. Exported methods take it; the functions that
// they call do not.
package platform
