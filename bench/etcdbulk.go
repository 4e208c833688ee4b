package bench

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// etcdBulk is a bulk stored in an etcd, with byte-identical documents.
type etcdBulk struct {
	*bulk
	addrs []string
}

const (
	etcdPackages = "/oprc/packages/"
	// etcdBatch is how many documents are stored or read at a time outside of measurements. It is
	// etcd's limit on operations per transaction.
	etcdBatch = 128
)

// newEtcdBulk returns a set of count documents of size bytes. It does no I/O.
func newEtcdBulk(addrs []string, count, size int) (*etcdBulk, error) {
	b, err := newBulk(NewPrefix(), count, size)
	if err != nil {
		return nil, err
	}
	for _, f := range b.forms {
		f.expectVerbatim()
	}
	return &etcdBulk{bulk: b, addrs: addrs}, nil
}

func (b *etcdBulk) appendKey(dst []byte, i int) []byte {
	dst = append(append(append(dst, etcdPackages...), b.prefix...), "-0000000"...)
	putSequence(dst[len(dst)-bulkWidth:], uint64(i))
	return dst
}

// fill stores the first version of every document.
func (b *etcdBulk) fill(ctx context.Context) error {
	err := b.batches(ctx, b.addrs, func(ctx context.Context, kv pb.KVClient, first, end int) error {
		req := &pb.TxnRequest{}
		for i := first; i < end; i++ {
			b.docs[i].proposed.Store(1)
			put := &pb.PutRequest{Key: b.appendKey(nil, i), Value: b.appendBody(nil, i, 1)}
			req.Success = append(req.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: put}})
		}
		if _, err := kv.Txn(ctx, req); err != nil {
			return err
		}
		for i := first; i < end; i++ {
			b.docs[i].acked.Store(1)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("store documents in etcd: %w", err)
	}
	return nil
}

// await waits until every member has applied what was acknowledged.
func (b *etcdBulk) await(ctx context.Context) error {
	for _, addr := range b.addrs {
		client, err := dialEtcd(addr)
		if err != nil {
			return err
		}
		_, err = client.Get(ctx, etcdPackages)
		_ = client.Close() // It has no state to lose.
		if err != nil {
			return fmt.Errorf("await etcd at %s: %w", addr, err)
		}
	}
	return nil
}

// verify reads every document from every member and compares it with what was acknowledged. There
// must be no concurrent writes.
func (b *etcdBulk) verify(ctx context.Context) error {
	for _, addr := range b.addrs {
		err := b.batches(ctx, []string{addr}, func(ctx context.Context, kv pb.KVClient, first, end int) error {
			resp, err := kv.Range(ctx, &pb.RangeRequest{Key: b.appendKey(nil, first), RangeEnd: append(b.appendKey(nil, end-1), 0)})
			if err != nil {
				return err
			}
			if len(resp.Kvs) != end-first {
				return Wrongf("range", "%d values, want %d", len(resp.Kvs), end-first)
			}
			for i, value := range resp.Kvs {
				if err := b.check(first+i, value.Value, b.docs[first+i].acked.Load()); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return fmt.Errorf("read back from etcd at %s: %w", addr, err)
		}
	}
	return nil
}

// batches calls fn for all documents in batches numbered first to end-1, over a few connections.
func (b *etcdBulk) batches(ctx context.Context, addrs []string, fn func(ctx context.Context, kv pb.KVClient, first, end int) error) error {
	batches := (len(b.docs) + etcdBatch - 1) / etcdBatch
	return forEachInEtcd(ctx, addrs, DefaultOpTimeout, etcdConns, batches, func(ctx context.Context, kv pb.KVClient, i int) error {
		return fn(ctx, kv, i*etcdBatch, min((i+1)*etcdBatch, len(b.docs)))
	})
}

// etcdBulkGet reads one document at a time, at random. It must not miss a version that
// was acknowledged before it began.
type etcdBulkGet struct {
	docs   *etcdBulk
	random *rand.Rand
	req    pb.RangeRequest
}

func (o *etcdBulkGet) do(ctx context.Context, kv pb.KVClient) error {
	i := o.random.IntN(len(o.docs.docs))
	acked := o.docs.docs[i].acked.Load()
	o.req.Key = o.docs.appendKey(o.req.Key[:0], i)
	resp, err := kv.Range(ctx, &o.req)
	if err != nil {
		return fmt.Errorf("get %s: %w", o.req.Key, err)
	}
	if len(resp.Kvs) != 1 {
		return Wrongf("get "+string(o.req.Key), "%d values", len(resp.Kvs))
	}
	return o.docs.check(i, resp.Kvs[0].Value, acked)
}

// etcdChange makes the changes that the watchers observe.
type etcdChange struct {
	changer
	docs *etcdBulk
	req  pb.PutRequest
}

func (o *etcdChange) do(ctx context.Context, kv pb.KVClient) error {
	if err := o.next(time.Now()); err != nil {
		return err
	}
	o.req.Key, o.req.Value = o.docs.appendKey(o.req.Key[:0], o.i), o.body
	if _, err := kv.Put(ctx, &o.req); err != nil {
		return fmt.Errorf("put %s: %w", o.req.Key, err)
	}
	o.acknowledged()
	return nil
}
