package bench

import (
	"context"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// followEtcd reads etcd watch streams, each as a separate call, over shared connections.
func (b *etcdBulk) followEtcd(pool *etcdPool) follower {
	req := &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{
		Key: []byte(etcdPackages + b.prefix), RangeEnd: []byte(clientv3.GetPrefixRangeEnd(etcdPackages + b.prefix)),
		// Limit the size of messages, however far a stream has to catch up.
		Fragment: true,
	}}}
	return func(ctx context.Context, w *watcher) error {
		conn := pool.open(w.number)
		defer pool.close()
		if conn.err != nil {
			return conn.err
		}
		stream, err := pb.NewWatchClient(conn.client.ActiveConnection()).Watch(ctx)
		if err == nil {
			err = stream.Send(req)
		}
		for err == nil {
			var resp *pb.WatchResponse
			if resp, err = stream.Recv(); err == nil {
				err = w.etcdEvents(b, resp)
			}
		}
		return err
	}
}

// etcdEvents processes one response of an etcd watch stream.
func (w *watcher) etcdEvents(b *etcdBulk, resp *pb.WatchResponse) error {
	switch {
	case resp.Canceled && resp.CompactRevision > 0:
		return errChangesLost
	case resp.Canceled:
		return fmt.Errorf("watch was refused: %s", resp.CancelReason)
	case resp.Created:
		w.begun.Store(true)
	}
	changes, scratch := w.set.changes, <-w.set.free
	defer func() { w.set.free <- scratch }()
	now := time.Since(changes.epoch)
	for _, e := range resp.Events {
		version, ok := digits(e.Kv.Value, b.forms[0].seq)
		if !ok {
			return Wrongf(changes.operation, "an event without a version: %s", Excerpt(e.Kv.Value))
		}
		n, err := w.reader.next(version)
		if err != nil {
			return err
		}
		if w.reader.strict {
			if seq, err := b.recognise(int(changes.doc[n]), e.Kv.Value); err != nil || seq != uint64(version) {
				return Wrongf(changes.operation, "event of change %d holds version %d: %v", n, seq, err)
			}
		}
		scratch.seen(changes, n, now)
	}
	w.at.Store(w.reader.place)
	return nil
}
