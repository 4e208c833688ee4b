package relay

import (
	"context"
	"sync"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/model"
)

// outcome is one cluster's response.
type outcome[T any] struct {
	cluster string
	value   T
	err     error
}

// askAll queries clusters in parallel and returns their outcomes in the same order. It returns when
// all have answered or timed out.
func askAll[T any](ctx context.Context, r *Relay, clusters []string, question func(context.Context, string, crm.Client) (T, error)) ([]outcome[T], error) {
	select {
	case r.lists <- struct{}{}:
		defer func() { <-r.lists }()
	case <-ctx.Done():
		return nil, &model.Error{Code: model.CodeUnavailable, Message: "too many queries to all clusters are in progress; try again", Err: ctx.Err()}
	}
	outcomes := make([]outcome[T], len(clusters))
	next := make(chan int)
	var workers sync.WaitGroup
	for range min(r.cfg.Parallel, len(clusters)) {
		workers.Go(func() {
			for i := range next {
				outcomes[i] = ask(ctx, r, clusters[i], question)
			}
		})
	}
	for i := range clusters {
		next <- i
	}
	close(next)
	workers.Wait()
	return outcomes, nil
}

// ask queries one cluster, with its own deadline.
func ask[T any](ctx context.Context, r *Relay, cluster string, question func(context.Context, string, crm.Client) (T, error)) outcome[T] {
	out := outcome[T]{cluster: cluster}
	client, ok := r.fleet.Client(cluster)
	if !ok {
		out.err = errNoClient
		return out
	}
	ctx, cancel := context.WithTimeout(ctx, r.cfg.Timeout)
	defer cancel()
	if out.err = r.slots.acquire(ctx, cluster); out.err != nil {
		return out
	}
	defer r.slots.release(cluster)
	out.value, out.err = question(ctx, cluster, client)
	return out
}

// slots limits the concurrent queries per cluster.
type slots struct {
	perCluster int

	// mu guards byCluster, which holds the clusters that are being queried.
	mu        sync.Mutex
	byCluster map[string]*slot
}

type slot struct {
	taken chan struct{}
	// users counts the callers that hold or wait for the slot. At 0 the slot is dropped.
	users int
}

func (s *slots) acquire(ctx context.Context, cluster string) error {
	s.mu.Lock()
	one := s.byCluster[cluster]
	if one == nil {
		one = &slot{taken: make(chan struct{}, s.perCluster)}
		s.byCluster[cluster] = one
	}
	one.users++
	s.mu.Unlock()
	select {
	case one.taken <- struct{}{}:
		return nil
	case <-ctx.Done():
		s.leave(cluster, one)
		return errBusy
	}
}

func (s *slots) release(cluster string) {
	s.mu.Lock()
	one := s.byCluster[cluster]
	s.mu.Unlock()
	<-one.taken
	s.leave(cluster, one)
}

func (s *slots) leave(cluster string, one *slot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if one.users--; one.users == 0 {
		delete(s.byCluster, cluster)
	}
}
