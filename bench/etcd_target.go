package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
)

// etcdTarget is an etcd.
type etcdTarget struct {
	servers
	docs *EtcdDocuments
}

// openEtcd starts an etcd with as many members as there are nodes, or connects to the etcd given as
// the target.
func (h *Host) openEtcd(ctx context.Context, o Options, dir string) (target, error) {
	t := &etcdTarget{servers: servers{host: h, options: o}}
	if o.Target != EtcdName || o.Local != 0 {
		local, err := h.StartEtcd(ctx, max(o.Local, len(o.Servers)), dir)
		if err != nil {
			return nil, err
		}
		t.own(local)
	} else if err := t.reach(""); err != nil {
		return nil, err
	}
	docs, err := NewEtcdDocuments(t.addrs, NewPrefix(), o.Documents, o.DocumentBytes, h.Timeout())
	if err == nil {
		t.docs, t.remove = docs, docs.Remove
		h.Logf("storing %d documents of %d bytes in etcd", o.Documents, o.DocumentBytes)
		err = t.docs.Store(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, t.close(ctx))
	}
	return t, nil
}

func (t *etcdTarget) subject(ctx context.Context, consistency, name string) (*Subject, error) {
	via, err := EtcdRoute(ctx, t.addrs, t.options.Via, t.host.Timeout())
	if err != nil {
		return nil, err
	}
	w, err := t.options.etcdWorkload(t.docs, consistency)
	if err != nil {
		return nil, err
	}
	name = cmp.Or(name, subjectName(w.Name, w.Consistency))
	return w.Subject(name, via, t.host.Timeout(), t.processes), nil
}

// etcdWorkload returns the etcd workload that o selects.
func (o Options) etcdWorkload(docs *EtcdDocuments, consistency string) (*EtcdWorkload, error) {
	switch o.Workload {
	case "get":
		return NewEtcdGet(docs, consistency)
	case "put":
		return NewEtcdPut(docs, o.Load.Clients)
	case "list":
		if o.Tag != "" {
			return nil, errors.New("etcd has no tags to list by")
		}
		return NewEtcdList(docs, o.Page, consistency)
	case "mixed":
		return NewEtcdMixed(docs, o.Load.Clients, consistency, o.WritePercent)
	}
	return nil, fmt.Errorf("etcd has no workload like %q", o.Workload)
}
