package bench

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"
)

// EtcdDocuments is the set of values that a run reads and writes in an etcd. They are byte for byte
// the documents that Documents stores in a control plane.
type EtcdDocuments struct {
	addrs   []string
	prefix  string
	timeout time.Duration
	docs    []*document
}

// NewEtcdDocuments returns a set of count documents of size bytes, for the etcd at addrs
// (HOST:PORT). It does no I/O.
func NewEtcdDocuments(addrs []string, prefix string, count, size int, timeout time.Duration) (*EtcdDocuments, error) {
	set, err := NewDocuments(addrs, prefix, count, size, timeout)
	if err != nil {
		return nil, err
	}
	for _, d := range set.docs {
		d.path = etcdPackages + d.name
		d.expectVerbatim()
	}
	return &EtcdDocuments{addrs: addrs, prefix: etcdPackages + prefix, timeout: timeout, docs: set.docs}, nil
}

// dialEtcd creates a client for one member. It does no I/O.
func dialEtcd(addr string) (*clientv3.Client, error) {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{addr}, Logger: zap.NewNop()})
	if err != nil {
		return nil, fmt.Errorf("connect to etcd: %w", err)
	}
	return client, nil
}

// Store writes a version of every document and settles the set.
func (s *EtcdDocuments) Store(ctx context.Context) error {
	err := s.each(ctx, s.addrs, func(ctx context.Context, kv pb.KVClient, d *document) error {
		seq := d.proposed.Add(1)
		if _, err := kv.Put(ctx, &pb.PutRequest{Key: []byte(d.path), Value: d.appendVersion(nil, seq)}); err != nil {
			return fmt.Errorf("put %s: %w", d.path, err)
		}
		d.acked.Store(seq)
		return nil
	})
	if err != nil {
		return fmt.Errorf("store documents in etcd: %w", err)
	}
	return s.Settle(ctx)
}

// Settle saves the expected responses and waits until every member has applied the acknowledged
// writes. There must be no concurrent writes.
func (s *EtcdDocuments) Settle(ctx context.Context) error {
	for _, d := range s.docs {
		d.answer.Body = d.appendVersion(nil, d.acked.Load())
	}
	return s.Verify(ctx)
}

// Verify reads every document from every member and compares it with what was
// acknowledged.
func (s *EtcdDocuments) Verify(ctx context.Context) error {
	for _, addr := range s.addrs {
		err := s.each(ctx, []string{addr}, func(ctx context.Context, kv pb.KVClient, d *document) error {
			resp, err := kv.Range(ctx, &pb.RangeRequest{Key: []byte(d.path)})
			if err != nil {
				return fmt.Errorf("get %s: %w", d.path, err)
			}
			return d.checkEtcd(resp, d.acked.Load())
		})
		if err != nil {
			return fmt.Errorf("read back from etcd at %s: %w", addr, err)
		}
	}
	return nil
}

// checkEtcd verifies that a response holds a valid version. acked is the latest version that was
// acknowledged when the read began.
func (d *document) checkEtcd(resp *pb.RangeResponse, acked uint64) error {
	if len(resp.Kvs) != 1 {
		return Wrongf("get "+d.path, "%d values", len(resp.Kvs))
	}
	return d.checkVersion(resp.Kvs[0].Value, acked)
}

// Remove deletes the documents.
func (s *EtcdDocuments) Remove(ctx context.Context) error {
	client, err := dialEtcd(s.addrs[0])
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }() // It has no state to lose.
	limit, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	if _, err := client.Delete(limit, s.prefix, clientv3.WithPrefix()); err != nil {
		return fmt.Errorf("remove documents from etcd: %w", err)
	}
	return nil
}

// each calls fn for every document, several at a time.
func (s *EtcdDocuments) each(ctx context.Context, addrs []string, fn func(ctx context.Context, kv pb.KVClient, d *document) error) error {
	return forEachInEtcd(ctx, addrs, s.timeout, preparers, len(s.docs), func(ctx context.Context, kv pb.KVClient, i int) error {
		return fn(ctx, kv, s.docs[i])
	})
}

// forEachInEtcd is ForEach for an etcd, over the given number of connections. It limits each call of
// fn to the timeout.
func forEachInEtcd(ctx context.Context, addrs []string, timeout time.Duration, conns, n int, fn func(ctx context.Context, kv pb.KVClient, i int) error) error {
	var next atomic.Int64
	group, ctx := errgroup.WithContext(ctx)
	for i := range min(conns, n) {
		group.Go(func() error {
			client, err := dialEtcd(addrs[i%len(addrs)])
			if err != nil {
				return err
			}
			defer func() { _ = client.Close() }() // It has no state to lose.
			kv := pb.NewKVClient(client.ActiveConnection())
			for ctx.Err() == nil {
				at := int(next.Add(1)) - 1
				if at >= n {
					return nil
				}
				limit, cancel := context.WithTimeout(ctx, timeout)
				err := fn(limit, kv, at)
				cancel()
				if err != nil {
					return err
				}
			}
			return context.Cause(ctx)
		})
	}
	return group.Wait()
}

// EtcdRoute is Route for an etcd.
func EtcdRoute(ctx context.Context, addrs []string, via string, timeout time.Duration) ([]string, error) {
	if via != ViaLeader && via != ViaFollower {
		return routeToAll(addrs, via)
	}
	var chosen []string
	for _, addr := range addrs {
		leads, err := etcdLeads(ctx, addr, timeout)
		if err != nil {
			return nil, fmt.Errorf("ask etcd at %s for its leader: %w", addr, err)
		}
		if leads == (via == ViaLeader) {
			chosen = append(chosen, addr)
		}
	}
	if len(chosen) == 0 {
		return nil, errors.New("no member of etcd is a " + via)
	}
	return chosen, nil
}

func etcdLeads(ctx context.Context, addr string, timeout time.Duration) (bool, error) {
	client, err := dialEtcd(addr)
	if err != nil {
		return false, err
	}
	defer func() { _ = client.Close() }() // It has no state to lose.
	limit, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	status, err := client.Status(limit, addr)
	if err != nil {
		return false, err
	}
	return status.Leader == status.Header.MemberId, nil
}
