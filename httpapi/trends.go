package httpapi

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/observe/diagnosis"
	"github.com/oprc/oprc-pm/internal/observe/trend"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// trendsPatience is how long a node may take to send its figures.
const trendsPatience = time.Second

// handleTrends returns the figures of the last hour, added up over all nodes that answer. It needs no
// leader.
func (s *Server) handleTrends(rq request) error {
	others, err := s.otherMembers(rq)
	if err != nil {
		return err
	}
	var answer model.Trends
	if len(others) > 0 && s.deps.Admin == nil { // only the nodes of Raft can call each other
		others, answer.Only = nil, s.deps.NodeName
	}
	ctx := rq.deadline(trendsPatience)
	defer ctx.release()
	rings, failures := make([][]trend.Minute, len(others)), make([]error, len(others))
	var asking sync.WaitGroup
	for i, member := range others {
		asking.Go(func() { rings[i], failures[i] = s.askTrends(ctx, member) })
	}
	asking.Wait()
	answer.Minutes = trend.Sum(time.Now(), append(rings, s.deps.Trends.Minutes()))
	for i, member := range others {
		if failures[i] != nil {
			answer.Missing = append(answer.Missing, orElse(member.Name, member.ID))
		}
	}
	return rq.answerValue(answer)
}

// otherMembers lists all nodes but this one.
func (s *Server) otherMembers(rq request) (others []storage.Member, err error) {
	if s.deps.Members == nil || s.deps.Inspect == nil {
		return nil, nil
	}
	ctx := rq.deadline(s.live.Load().RequestTimeout)
	defer ctx.release()
	members, err := s.deps.Members(ctx)
	self := s.deps.Store.Status().NodeID
	for _, member := range members {
		if member.ID != self {
			others = append(others, member)
		}
	}
	return others, err
}

func (s *Server) askTrends(ctx context.Context, member storage.Member) (ring []trend.Minute, err error) {
	if !member.Alive {
		return nil, errors.New("the node does not answer") // don't wait for it a second time
	}
	data, err := s.deps.Inspect(ctx, member.ID, diagnosis.Question{About: diagnosis.AboutTrends})
	if err != nil {
		return nil, err
	}
	err = json.Unmarshal(data, &ring)
	return ring, err
}

// isEditable reports whether a resource is a kind of document that users write.
func isEditable(resource access.Resource) bool {
	return resource == access.Packages || resource == access.Deployments || resource == access.Clusters
}

// countAnswer adds a request to the latency of the last hour, if it is about documents. Backups,
// profiles and requests that wait take long on purpose, and relayed ones take as long as others do.
func (rq request) countAnswer(r *servedRoute, took time.Duration) {
	if r.has(relayed) || !isEditable(r.resource) && r.resource != access.RuntimeStates {
		return
	}
	if len(rq.ctx.URI().QueryString()) == 0 || !rq.ctx.QueryArgs().Has("wait") && !rq.ctx.QueryArgs().Has("refresh") {
		rq.s.deps.Trends.Answered(took)
	}
}

// countWrite adds an accepted command to the changes of the last hour.
func (rq request) countWrite(res storage.Result) {
	if res.Duplicate || res.Outcome == storage.Unchanged {
		return
	}
	rq.s.deps.Trends.Changed()
	if rq.route != nil && isEditable(rq.route.resource) {
		rq.s.deps.Trends.Edited()
	}
}
