package bench

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// etcdConns is the maximum number of connections to each etcd member; the clients share them. When
// 64 writing clients each had their own connection, both ends needed about twice the CPU time per
// write. It is unclear whether one connection beats four: on a busy machine the order of the runs
// mattered more.
const etcdConns = 4

// EtcdWorkload is a mix of operations over documents in an etcd.
type EtcdWorkload struct {
	// Name and Consistency are for the report.
	Name        string
	Consistency string

	open   func(client int) etcdOperation
	verify func(ctx context.Context) error
}

// etcdOperation is what one client repeats.
type etcdOperation interface {
	do(ctx context.Context, kv pb.KVClient) error
}

// NewEtcdGet returns a read-only workload that reads one random document at a time. A stale read
// maps to etcd's serializable read; etcd has no equivalent of a lease read.
func NewEtcdGet(docs *EtcdDocuments, consistency string) (*EtcdWorkload, error) {
	serializable, err := etcdSerializable(consistency)
	if err != nil {
		return nil, err
	}
	return &EtcdWorkload{
		Name: "get", Consistency: consistency,
		open: func(client int) etcdOperation {
			o := &etcdGet{docs: docs.docs, random: newRand(client)}
			o.req.Serializable = serializable
			return o
		},
	}, nil
}

func etcdSerializable(consistency string) (bool, error) {
	_, err := consistencyQuery(consistency)
	return consistency == Consistencies[2], err
}

// NewEtcdPut replaces one document at a time with its next version. Every client
// has documents of its own.
func NewEtcdPut(docs *EtcdDocuments, clients int) (*EtcdWorkload, error) {
	return newEtcdWriting(docs, clients, "put", "", 100)
}

// NewEtcdMixed is NewMixed for an etcd.
func NewEtcdMixed(docs *EtcdDocuments, clients int, consistency string, writePercent int) (*EtcdWorkload, error) {
	if err := checkWritePercent(writePercent); err != nil {
		return nil, err
	}
	return newEtcdWriting(docs, clients, "mixed", consistency, writePercent)
}

func newEtcdWriting(docs *EtcdDocuments, clients int, name, consistency string, writePercent int) (*EtcdWorkload, error) {
	serializable, err := etcdSerializable(consistency)
	if err != nil {
		return nil, err
	}
	if err := checkWriters(docs.docs, clients); err != nil {
		return nil, err
	}
	return &EtcdWorkload{
		Name: name, Consistency: consistency,
		open: func(client int) etcdOperation {
			o := &etcdMixed{
				etcdPut: etcdPut{own: ownDocuments(docs.docs, client, clients)},
				docs:    docs.docs, random: newRand(client), writePercent: writePercent,
			}
			o.read.Serializable = serializable
			return o
		},
		verify: docs.Verify,
	}, nil
}

// Subject turns the workload into a subject. Its clients are spread over addrs, with a few
// connections to each.
func (w *EtcdWorkload) Subject(name string, addrs []string, timeout time.Duration, processes []Process) *Subject {
	labels := map[string]string{"workload": w.Name, "target": EtcdName}
	if w.Consistency != "" {
		labels["consistency"] = w.Consistency
	}
	pool := newEtcdPool(addrs)
	return &Subject{
		Name:   name,
		Labels: labels,
		Open: func(i int) Session {
			return &etcdSession{pool: pool, conn: pool.open(i), timeout: timeout, op: w.open(i)}
		},
		Verify:    w.verify,
		Processes: processes,
	}
}

// etcdPool holds the connections that the sessions of a subject share. They are opened with the
// first session and closed with the last.
type etcdPool struct {
	addrs []string

	mu    sync.Mutex // guards what follows
	conns []*etcdConn
	users int
}

// etcdConn is one connection, or the error from creating it.
type etcdConn struct {
	client *clientv3.Client
	kv     pb.KVClient
	err    error
}

func newEtcdPool(addrs []string) *etcdPool {
	return &etcdPool{addrs: addrs, conns: make([]*etcdConn, etcdConns*len(addrs))}
}

// open returns the connection of client i. It does no I/O.
func (p *etcdPool) open(i int) *etcdConn {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.users++
	at := i % len(p.conns)
	if p.conns[at] == nil {
		c := new(etcdConn)
		if c.client, c.err = dialEtcd(p.addrs[at%len(p.addrs)]); c.err == nil {
			c.kv = pb.NewKVClient(c.client.ActiveConnection())
		}
		p.conns[at] = c
	}
	return p.conns[at]
}

// close releases a connection.
func (p *etcdPool) close() {
	var conns []*etcdConn
	p.mu.Lock()
	if p.users--; p.users == 0 {
		conns, p.conns = p.conns, make([]*etcdConn, len(p.conns))
	}
	p.mu.Unlock()
	for _, c := range conns {
		if c != nil && c.err == nil {
			_ = c.client.Close() // Nothing is in flight that could be lost.
		}
	}
}

// etcdSession is a client of an etcd.
type etcdSession struct {
	pool    *etcdPool
	conn    *etcdConn
	timeout time.Duration
	op      etcdOperation
	closed  bool
}

func (s *etcdSession) Do(ctx context.Context, began time.Time) error {
	if s.conn.err != nil {
		return s.conn.err
	}
	limit, cancel := context.WithDeadline(ctx, began.Add(s.timeout))
	defer cancel()
	return s.op.do(limit, s.conn.kv)
}

func (s *etcdSession) Close() {
	if !s.closed {
		s.closed = true
		s.pool.close()
	}
}

type etcdGet struct {
	docs   []*document
	random *rand.Rand
	req    pb.RangeRequest
}

func (o *etcdGet) do(ctx context.Context, kv pb.KVClient) error {
	d := o.docs[o.random.IntN(len(o.docs))]
	o.req.Key = append(o.req.Key[:0], d.path...)
	resp, err := kv.Range(ctx, &o.req)
	if err != nil {
		return fmt.Errorf("get %s: %w", d.path, err)
	}
	if len(resp.Kvs) != 1 || !bytes.Equal(resp.Kvs[0].Value, d.answer.Body) {
		return Wrongf("get "+d.path, "not the bytes that are stored: %d values", len(resp.Kvs))
	}
	return nil
}

type etcdPut struct {
	own  []*document
	turn int
	req  pb.PutRequest
}

func (o *etcdPut) do(ctx context.Context, kv pb.KVClient) error {
	d := o.own[o.turn%len(o.own)]
	o.turn++
	seq := d.propose()
	o.req.Key, o.req.Value = append(o.req.Key[:0], d.path...), d.appendVersion(o.req.Value[:0], seq)
	if _, err := kv.Put(ctx, &o.req); err != nil {
		return fmt.Errorf("put %s: %w", d.path, err)
	}
	d.acked.Store(seq)
	return nil
}

// etcdMixed chooses between a read and a write.
type etcdMixed struct {
	etcdPut
	docs         []*document
	random       *rand.Rand
	writePercent int
	read         pb.RangeRequest
}

func (o *etcdMixed) do(ctx context.Context, kv pb.KVClient) error {
	if o.random.IntN(100) < o.writePercent {
		return o.etcdPut.do(ctx, kv)
	}
	d := o.docs[o.random.IntN(len(o.docs))]
	var acked uint64
	if !o.read.Serializable {
		acked = d.acked.Load()
	}
	o.read.Key = append(o.read.Key[:0], d.path...)
	resp, err := kv.Range(ctx, &o.read)
	if err != nil {
		return fmt.Errorf("get %s: %w", d.path, err)
	}
	return d.checkEtcd(resp, acked)
}
