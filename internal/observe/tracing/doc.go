// Package tracing creates trace spans and sends them to a collector, with OTLP over HTTP. It also
// decides which requests are traced: it follows the caller's decision, and samples a fraction of
// the requests that carry none.
//
// A nil *Tracer and a nil *Span do nothing and cost one comparison, so callers need no special case
// for nodes without tracing.
//
// Only Close waits for the collector. Ended spans go into a bounded queue, and one goroutine of the
// library sends them. If the queue is full, spans are dropped and counted.
package tracing
