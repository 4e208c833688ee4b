package cluster

import (
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/internal/observe/tracing"
	"github.com/oprc/oprc-pm/storage"
)

// A command from a traced request carries that request's trace context, see fsm/from.go. Each node
// on its path adds a span: the node that forwards it, the node that commits it, and all nodes that
// apply it. Without a tracer none of this is called.

// spanOf starts the span for one step of a command. It returns nil if the request is not traced.
func spanOf(t *tracing.Tracer, command []byte, part tracing.ChildSpan) *tracing.Span {
	parent := fsm.PeekTraceParent(command)
	if parent == "" {
		return nil
	}
	span := t.StartChild(parent, part)
	key := fsm.PeekKey(command)
	for prefix, name := range map[string]string{storage.DeploymentPrefix: tracing.Deployment, storage.ClusterPrefix: tracing.Cluster, storage.PackagePrefix: tracing.Package} {
		if document, ok := strings.CutPrefix(key, prefix); ok {
			span.SetString(name, document)
		}
	}
	return span
}

// commitSpans starts the spans of a pack that is handed to Raft, indexed by position. It returns
// nil if nothing in the pack is traced.
func (p *proposer) commitSpans(pack []*proposal) (spans []*tracing.Span) {
	for i, pr := range pack {
		span := spanOf(p.tracer, pr.data, tracing.ChildSpan{Name: "commit"})
		if span == nil {
			continue
		}
		if spans == nil {
			spans = make([]*tracing.Span, len(pack))
		}
		span.SetInt(tracing.Commands, int64(len(pack)))
		spans[i] = span
	}
	return spans
}

// endCommits ends the spans of an entry that is decided.
func endCommits(spans []*tracing.Span, results []storage.Result, err error) {
	for i, span := range spans {
		if err == nil {
			span.SetInt(tracing.Index, int64(results[i].Index))
		}
		span.End(err)
	}
}

// lateApply is the maximum age of an entry, by the leader's clock, for its apply to be traced. A
// node that starts or joins applies entries that the other nodes applied long ago.
const lateApply = 5 * time.Minute

// traceApplied creates the spans of the entries that this node has applied since begun.
func (n *Node) traceApplied(entries []*raft.Log, begun time.Time) {
	for _, entry := range entries {
		if entry.Type != raft.LogCommand || begun.Sub(entry.AppendedAt) > lateApply {
			continue
		}
		for command := range fsm.EncodedProposals(entry.Data) {
			if span := spanOf(n.tracer, command, tracing.ChildSpan{Name: "apply", StartTime: begun}); span != nil {
				span.SetInt(tracing.Index, int64(entry.Index))
				span.End(nil)
			}
		}
	}
}
