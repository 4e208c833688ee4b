package bench

import (
	"context"
	"time"
)

// etcdPlane is an etcd that an experiment started, with its documents. It gets the loads of a plane.
type etcdPlane struct {
	*Local
	docs    *etcdBulk
	changes *watchChanges
	pool    *etcdPool
}

// OfEtcd ends the names of etcd's subjects and figures.
const OfEtcd = ", of etcd"

// startEtcdFilled starts an etcd that takes at most so many changes, and stores its documents.
func (x *Trial) startEtcdFilled(ctx context.Context, members, documents, bytes, changes int) (*etcdPlane, error) {
	local, err := x.Start(ctx, x.Host.StartEtcd, members)
	if err != nil {
		return nil, err
	}
	return x.fillEtcd(ctx, local, documents, bytes, changes)
}

// fillEtcd is startEtcdFilled for an etcd that runs already.
func (x *Trial) fillEtcd(ctx context.Context, local *Local, documents, bytes, changes int) (*etcdPlane, error) {
	docs, err := newEtcdBulk(local.Addrs(), documents, bytes)
	if err != nil {
		return nil, err
	}
	x.Host.Logf("storing %s in etcd", CountText(documents, "package"))
	return newEtcdPlane(local, docs, changes), docs.fill(ctx)
}

func newEtcdPlane(local *Local, docs *etcdBulk, changes int) *etcdPlane {
	return &etcdPlane{Local: local, docs: docs, changes: newWatchChanges(docs.bulk, "watch", changes), pool: newEtcdPool(docs.addrs)}
}

// mostChanges returns more changes than any server makes in so many turns of a load.
func mostChanges(l Load, turns int) int {
	return int(mostChangeRate * (l.Warmup + l.Duration).Seconds() * float64(turns))
}

func (p *etcdPlane) subject(name string, open func(client int) etcdOperation) *Subject {
	return &Subject{Name: name, Labels: map[string]string{"target": EtcdName}, Processes: p.Processes(), Open: func(i int) Session {
		return &etcdSession{pool: p.pool, conn: p.pool.open(i), timeout: DefaultOpTimeout, op: open(i)}
	}}
}

// gets returns a subject that reads the documents.
func (p *etcdPlane) gets(name string) *Subject {
	return p.subject(name, func(i int) etcdOperation { return &etcdBulkGet{docs: p.docs, random: newRand(i)} })
}

// puts returns a subject that rewrites the documents.
func (p *etcdPlane) puts(name string, clients int) *Subject {
	return p.subject(name, func(i int) etcdOperation { return &etcdChange{docs: p.docs, changer: p.changes.changer(i, clients)} })
}

// watch returns watchers that are spread over the members. It does no I/O.
func (p *etcdPlane) watch(watchers int, limit time.Duration) *watching {
	return &watching{changes: p.changes, watchers: watchers, limit: limit, follow: p.docs.followEtcd(newEtcdPool(p.docs.addrs)), ready: p.docs.await}
}
