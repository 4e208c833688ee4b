package bench

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// NewEtcdList returns a read-only workload that reads limit consecutive documents, starting at a
// random one.
func NewEtcdList(docs *EtcdDocuments, limit int, consistency string) (*EtcdWorkload, error) {
	serializable, err := etcdSerializable(consistency)
	if err != nil {
		return nil, err
	}
	if limit < 1 || limit > len(docs.docs) {
		return nil, fmt.Errorf("a page of %d documents needs as many, there are %d", limit, len(docs.docs))
	}
	end := []byte(clientv3.GetPrefixRangeEnd(docs.prefix))
	return &EtcdWorkload{
		Name: "list", Consistency: consistency,
		open: func(client int) etcdOperation {
			o := &etcdList{docs: docs.docs, random: newRand(client)}
			o.req.Serializable, o.req.Limit, o.req.RangeEnd = serializable, int64(limit), end
			return o
		},
	}, nil
}

type etcdList struct {
	docs   []*document
	random *rand.Rand
	req    pb.RangeRequest
}

func (o *etcdList) do(ctx context.Context, kv pb.KVClient) error {
	limit := int(o.req.Limit)
	first := o.random.IntN(len(o.docs) - limit + 1)
	o.req.Key = append(o.req.Key[:0], o.docs[first].path...)
	resp, err := kv.Range(ctx, &o.req)
	if err != nil {
		return fmt.Errorf("list from %s: %w", o.req.Key, err)
	}
	if len(resp.Kvs) != limit {
		return Wrongf("list", "%d values from %s on, want %d", len(resp.Kvs), o.req.Key, limit)
	}
	for i, item := range resp.Kvs {
		if d := o.docs[first+i]; string(item.Key) != d.path || !bytes.Equal(item.Value, d.answer.Body) {
			return Wrongf("list", "value %d from %s on is not what is stored", i, o.req.Key)
		}
	}
	return nil
}
