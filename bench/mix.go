package bench

import (
	"context"
	"fmt"
	"time"
)

// mix is a subject that is read, written and watched at the same time.
type mix struct {
	recorder
	latency *mixLatency
	changes *watchChanges
	follow  follower
	// ready waits until every server has applied all writes.
	ready func(ctx context.Context) error
	// The 99th percentiles of each turn, in milliseconds: of reads, of writes, and of the delay
	// from sending a change until a watcher received it.
	reads, writes, delays []float64
	// lost counts the watchers that missed changes.
	lost int
}

// mixedSessions opens clients that choose between the operations of two sessions.
func (o MixedOptions) mixedSessions(latency *mixLatency, open func(i int) (read, write Session)) func(i int) Session {
	return func(i int) Session {
		s := &mixedSession{random: newRand(i), writePercent: o.WritePercent, from: time.Now().Add(o.Mix.Warmup), all: latency}
		s.read, s.write = open(i)
		return s
	}
}

// mixOprc returns the mix for a control plane.
func (o MixedOptions) mixOprc(x *experiment, name string, local *Local, changes *watchChanges) *mix {
	addrs, latency := local.Addrs(), new(mixLatency)
	gets := changes.docs.gets(o.Documents)
	s := &Subject{Name: name, Labels: map[string]string{"workload": "mixed"}, Processes: local.Processes()}
	s.Open = o.mixedSessions(latency, func(i int) (read, write Session) {
		// One client has one connection.
		c := newConnection(addrs[i%len(addrs)], x.host.opTimeout())
		return &httpSession{connection: c, op: gets.open(i)}, &changeSession{connection: c, changer: changes.changer(i, o.Mix.Clients)}
	})
	return &mix{
		recorder: recorder{subject: s}, latency: latency, changes: changes, follow: followHTTP(addrs),
		ready: func(ctx context.Context) error {
			return awaitApplied(ctx, addrs, changes.docs.path(0), x.host.opTimeout())
		},
	}
}

// mixEtcd returns the mix for an etcd.
func (o MixedOptions) mixEtcd(etcd *Local, docs *etcdBulk) *mix {
	latency, changes := new(mixLatency), newWatchChanges(docs.bulk, "watch", o.changes())
	pool, watches := newEtcdPool(docs.addrs), newEtcdPool(docs.addrs)
	s := &Subject{Name: EtcdName, Labels: map[string]string{"workload": "mixed", "target": EtcdName}, Processes: etcd.Processes()}
	s.Open = o.mixedSessions(latency, func(i int) (read, write Session) {
		session := func(op etcdOperation) Session {
			return &etcdSession{pool: pool, conn: pool.open(i), timeout: DefaultOpTimeout, op: op}
		}
		return session(&etcdBulkGet{docs: docs, random: newRand(i)}), session(&etcdChange{docs: docs, changer: changes.changer(i, o.Mix.Clients)})
	})
	return &mix{recorder: recorder{subject: s}, latency: latency, changes: changes, follow: docs.followEtcd(watches), ready: docs.await}
}

// turn measures once, and waits until every watcher has every change.
func (m *mix) turn(ctx context.Context, x *experiment, o MixedOptions, turn int) (err error) {
	if err := m.ready(ctx); err != nil {
		return err
	}
	set, err := openWatchers(ctx, m.changes, o.Watchers, o.Limit, m.follow)
	if err != nil {
		return fmt.Errorf("%s: %w", m.subject.Name, err)
	}
	defer closing(&err, set.close)
	if _, err := x.turn(ctx, &m.recorder, o.Mix, turn+1, o.Turns); err != nil {
		return err
	}
	sent, _, err := set.finish(ctx, o.Limit)
	if err != nil {
		return fmt.Errorf("%s, turn %d: %w", m.subject.Name, turn+1, err)
	}
	reads, writes := m.latency.take()
	m.reads = append(m.reads, milliseconds(reads.Quantile(0.99)))
	m.writes = append(m.writes, milliseconds(writes.Quantile(0.99)))
	m.delays = append(m.delays, milliseconds(sent.Quantile(0.99)))
	m.lost += int(set.lost.Load())
	return nil
}
