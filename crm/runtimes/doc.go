// Package runtimes writes the runtime state of each unit: its status, health and metrics. The
// sources are the unit records and what CRMs report about their units.
//
// Most of this changes constantly, and each write goes to every node. So the leader compares states
// in rounds and writes the changes of a round together. Changes to metrics alone are written
// rarely, and only if they are large. While nothing changes, nothing is written.
//
// A Reporter is safe for concurrent use. Only the leader calls Run, in a goroutine of its own.
package runtimes
