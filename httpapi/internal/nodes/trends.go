package nodes

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/observe/diagnosis"
	"github.com/oprc/oprc-pm/internal/observe/trend"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// trendsTimeout is how long another node may take to send its statistics.
const trendsTimeout = time.Second

// Trends returns the per-minute statistics of the last hour, added up over all nodes that answer. It needs no leader.
func Trends(rq web.Request) error {
	others, err := otherMembers(rq)
	if err != nil {
		return err
	}
	var answer model.Trends
	if len(others) > 0 && rq.Node.Admin == nil { // only the nodes of Raft can call each other
		others, answer.Only = nil, rq.Node.NodeName
	}
	ctx := rq.TimeoutContext(trendsTimeout)
	defer ctx.Release()
	rings, failures := make([][]trend.Minute, len(others)), make([]error, len(others))
	var asking sync.WaitGroup
	for i, member := range others {
		asking.Go(func() { rings[i], failures[i] = askTrends(ctx, rq.Node, member) })
	}
	asking.Wait()
	answer.Minutes = trend.Sum(time.Now(), append(rings, rq.Node.Trends.Minutes()))
	for i, member := range others {
		if failures[i] != nil {
			answer.Missing = append(answer.Missing, cmp.Or(member.Name, member.ID))
		}
	}
	return rq.AnswerValue(answer)
}

// otherMembers lists all nodes but this one.
func otherMembers(rq web.Request) (others []storage.Member, err error) {
	if rq.Node.Members == nil || rq.Node.Inspect == nil {
		return nil, nil
	}
	ctx := rq.TimeoutContext(rq.Node.LiveConfig.Load().RequestTimeout)
	defer ctx.Release()
	members, err := rq.Node.Members(ctx)
	self := rq.Node.Store.Status().NodeID
	for _, member := range members {
		if member.ID != self {
			others = append(others, member)
		}
	}
	return others, err
}

func askTrends(ctx context.Context, node *web.Node, member storage.Member) (ring []trend.Minute, err error) {
	if !member.Alive {
		return nil, errors.New("the node does not answer") // don't wait for it a second time
	}
	data, err := node.Inspect(ctx, member.ID, diagnosis.Question{Topic: diagnosis.AboutTrends})
	if err != nil {
		return nil, err
	}
	err = json.Unmarshal(data, &ring)
	return ring, err
}

// RecordLatency adds a request's duration to the latency statistics of the last hour, if the request is about
// documents. Backups, profiles and requests that wait are left out, because they are slow on purpose. So are proxied
// requests, whose duration depends on other systems.
func RecordLatency(rq web.Request, r *web.ServedRoute, took time.Duration) {
	if r.Has(web.Relayed) || !web.IsEditable(r.Resource) && r.Resource != access.RuntimeStates {
		return
	}
	if len(rq.Ctx.URI().QueryString()) == 0 || !rq.Ctx.QueryArgs().Has("wait") && !rq.Ctx.QueryArgs().Has("refresh") {
		rq.Node.Trends.ObserveRequest(took)
	}
}
