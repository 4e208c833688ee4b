// Package telemetry holds what all metrics share: one table of their names, types and descriptions,
// and the buckets of histograms.
package telemetry
