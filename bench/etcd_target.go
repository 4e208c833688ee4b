package bench

import (
	"context"
	"errors"
	"fmt"
)

// etcdTarget is an etcd.
type etcdTarget struct {
	host      *Host
	options   Options
	addrs     []string
	processes []Process
	docs      *EtcdDocuments
	// local is nil if the etcd was already running.
	local *Local
}

// openEtcd starts an etcd with as many members as there are nodes, or connects to the etcd given as
// the target.
func (h *Host) openEtcd(ctx context.Context, o Options, dir string) (_ target, err error) {
	t := &etcdTarget{host: h, options: o}
	if o.Target == EtcdName && o.Local == 0 {
		if t.addrs, err = ParseServers(o.Servers); err != nil {
			return nil, err
		}
		t.processes = remoteProcesses(t.addrs)
	} else {
		if t.local, err = h.startEtcd(ctx, max(o.Local, len(o.Servers)), dir); err != nil {
			return nil, err
		}
		t.addrs, t.processes = t.local.Addrs(), t.local.Processes()
	}
	if t.docs, err = NewEtcdDocuments(t.addrs, newPrefix(), o.Documents, o.DocumentBytes, h.opTimeout()); err == nil {
		h.progress("storing %d documents of %d bytes in etcd", o.Documents, o.DocumentBytes)
		err = t.docs.Store(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, t.close(ctx))
	}
	return t, nil
}

func (t *etcdTarget) close(ctx context.Context) error {
	switch {
	case t.local != nil:
		return t.local.Close()
	case t.options.Keep || t.docs == nil:
		return nil
	}
	return t.docs.Remove(context.WithoutCancel(ctx))
}

func (t *etcdTarget) workload(ctx context.Context, consistency string) (loadable, error) {
	via, err := EtcdRoute(ctx, t.addrs, t.options.Via, t.host.opTimeout())
	if err != nil {
		return loadable{}, err
	}
	w, err := t.options.etcdWorkload(t.docs, consistency)
	if err != nil {
		return loadable{}, err
	}
	return loadable{name: subjectName(w.Name, w.Consistency), subject: func(name string) (*Subject, error) {
		return w.Subject(name, via, t.host.opTimeout(), t.processes), nil
	}}, nil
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
