package client

import (
	"context"
	"iter"
	"net/url"
	"strconv"
	"strings"
	"time"

	core "github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// EventFilter selects events; empty fields select all.
type EventFilter struct {
	// Kind and Name select the events about one resource; Kind is deployment, cluster, package or node. Calls that list
	// the events of one resource ignore both fields.
	Kind, Name string
	// Cluster selects the events about a cluster, and the events about deployments that happened in that cluster. Calls
	// that list the events of one resource ignore it.
	Cluster string
	Types   []model.EventType
	Reason  string
	// Text is a substring of the events' human-readable text, and By is a substring of who caused
	// them.
	Text, By string
	// Since is the earliest time to include. After is the sequence number to start after, and wins
	// if both are set.
	Since time.Time
	After uint64
	// Before is the sequence number to stop at. To page backwards, set it to the oldest one you
	// have.
	Before uint64
	// Limit keeps only this many of the newest events; 0 means 500.
	Limit int
}

func (f EventFilter) query() url.Values {
	types := make([]string, len(f.Types))
	for i, t := range f.Types {
		types[i] = string(t)
	}
	q := set(url.Values{}, "kind", f.Kind, "name", f.Name, "cluster", f.Cluster, "type", strings.Join(types, ","), "reason", f.Reason, "text", f.Text, "by", f.By)
	switch {
	case f.After > 0:
		q.Set("since", number(f.After))
	case !f.Since.IsZero():
		q.Set("since", f.Since.UTC().Format(time.RFC3339Nano))
	}
	if f.Before > 0 {
		q.Set("before", number(f.Before))
	}
	if f.Limit > 0 {
		q.Set("limit", strconv.Itoa(f.Limit))
	}
	return q
}

// Events returns the most recent events, oldest first. [Client.Watch] reports new ones.
func (c *Client) Events(ctx context.Context, filter EventFilter, opts ...Option) iter.Seq2[model.Event, error] {
	return listUnpaged[model.Event](ctx, c, read(filter.query(), core.Events), opts)
}

// Summary is the platform-wide state.
type Summary struct {
	Failover FailoverSummary `json:"failover"`
	Backup   BackupSummary   `json:"backup"`
}

// FailoverSummary reports whether failover is suspended. Failover moves deployments away from lost clusters.
type FailoverSummary = model.FailoverSummary

// BackupSummary reports the age of the newest backup.
type BackupSummary = model.BackupSummary

// Summary returns the platform-wide state.
func (c *Client) Summary(ctx context.Context, opts ...Option) (Summary, error) {
	return get[Summary](ctx, c, read(nil, "summary"), opts)
}

// Trends returns the control plane's metrics of the last hour, minute by minute.
func (c *Client) Trends(ctx context.Context) (model.Trends, error) {
	return get[model.Trends](ctx, c, read(nil, "trends"), nil)
}
