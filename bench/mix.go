package bench

import (
	"context"
	"time"
)

// mix is a subject that is read, written and watched at the same time.
type mix struct {
	*recorder
	*watching
	// reads and writes hold the 99th percentile of each turn, in milliseconds.
	reads, writes []float64
}

// newMix completes s with clients that choose between the two sessions from open, and lets w watch
// its turns.
func (o MixedOptions) newMix(x *Trial, s *Subject, w *watching, open func(i int) (read, write Session)) *mix {
	m, latency := &mix{recorder: x.record(s, o.Mix), watching: w}, new(mixLatency)
	s.Open = func(i int) Session {
		session := &mixedSession{random: newRand(i), writePercent: o.WritePercent, from: time.Now().Add(o.Mix.Warmup), all: latency}
		session.read, session.write = open(i)
		return session
	}
	m.recorder.during = func(ctx context.Context, turn func() error) error {
		err := w.during(ctx, turn)
		reads, writes := latency.take()
		m.reads = append(m.reads, milliseconds(reads.Quantile(0.99)))
		m.writes = append(m.writes, milliseconds(writes.Quantile(0.99)))
		return err
	}
	return m
}

// mixOprc returns the mix for a control plane.
func (o MixedOptions) mixOprc(x *Trial, name string, p *plane, changes *watchChanges) *mix {
	gets := p.docs.gets(o.Documents)
	s := &Subject{Name: name, Labels: map[string]string{"workload": "mixed"}, Processes: p.Processes()}
	return o.newMix(x, s, p.watch(changes, o.Watchers, o.Limit), func(i int) (read, write Session) {
		c := p.connect(i) // One client has one connection.
		return &httpSession{Connection: c, op: gets.open(i)}, &changeSession{Connection: c, changer: changes.changer(i, o.Mix.Clients)}
	})
}

// mixEtcd returns the mix for an etcd.
func (o MixedOptions) mixEtcd(x *Trial, p *etcdPlane) *mix {
	gets, puts := p.gets(EtcdName), p.puts(EtcdName, o.Mix.Clients)
	s := &Subject{Name: EtcdName, Labels: map[string]string{"workload": "mixed", "target": EtcdName}, Processes: p.Processes()}
	return o.newMix(x, s, p.watch(o.Watchers, o.Limit), func(i int) (read, write Session) { return gets.Open(i), puts.Open(i) })
}
