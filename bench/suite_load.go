package bench

import (
	"context"
	"fmt"
)

// The numbers of clients that the suite uses.
const (
	aloneClients    = 1
	manyClients     = 64
	maxSuiteClients = 256
)

// Routes into a control plane, and read consistencies.
var (
	viaAll, viaLeader, viaFollower = Vias[0], Vias[1], Vias[2]
	linearizable, stale            = Consistencies[0], Consistencies[2]
)

// pair is a control plane and an etcd of the same size, with the same documents,
// measured in turns.
type pair struct {
	*experiment
	suite       *suite
	nodes       int
	local, etcd *Local
	docs        *Documents
	etcdDocs    *EtcdDocuments
}

// withPairs lets fn measure a pair of three nodes each, and then a pair of one node each.
func (s *suite) withPairs(ctx context.Context, workload string, fn func(p *pair) error) error {
	for _, nodes := range []int{3, 1} {
		head := Run{
			Name:     workload + ", " + countText(nodes, "node"),
			Settings: settings(map[string]any{"nodes": nodes, "documents": s.options.Documents, "document_bytes": s.options.DocumentBytes}),
		}
		_, err := s.host.conduct(head, func(x *experiment) (err error) {
			p := &pair{experiment: x, suite: s, nodes: nodes}
			if p.etcd, err = x.start(ctx, x.host.startEtcd, nodes); err != nil {
				return err
			}
			if p.local, err = x.start(ctx, x.host.startLocal, nodes); err != nil {
				return err
			}
			if err := p.store(ctx); err != nil {
				return err
			}
			return fn(p)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// store puts the documents into both.
func (p *pair) store(ctx context.Context) (err error) {
	o, timeout := p.suite.options, p.host.opTimeout()
	if p.docs, err = NewDocuments(p.local.Addrs(), newPrefix(), o.Documents, o.DocumentBytes, timeout); err != nil {
		return err
	}
	if p.etcdDocs, err = NewEtcdDocuments(p.etcd.Addrs(), newPrefix(), o.Documents, o.DocumentBytes, timeout); err != nil {
		return err
	}
	if err := p.docs.Store(ctx); err != nil {
		return err
	}
	if err := p.etcdDocs.Store(ctx); err != nil {
		return fmt.Errorf("etcd: %w", err)
	}
	return nil
}

// compare measures subjects in turns and adds them to the report.
func (p *pair) compare(ctx context.Context, workload string, clients int, baseline string, subjects ...*Subject) error {
	o := p.suite.options
	plan := Plan{
		Name:  suiteRun(workload, p.nodes, clients),
		Load:  Load{Clients: clients, Warmup: o.Warmup, Duration: o.Turn},
		Turns: o.Turns, Subjects: subjects, Baseline: baseline,
		Settings: p.run.Settings,
	}
	plan.Progress = p.host.turnProgress(plan.Name, plan.Turns)
	run, err := plan.Run(ctx)
	p.suite.report.add(run)
	return err
}

// suiteRun returns the name of a run.
func suiteRun(workload string, nodes, clients int) string {
	return workload + ", " + countText(nodes, "node") + ", " + countText(clients, "client")
}

// viaName returns the name of the subject that uses a route into the control plane.
func viaName(via string) string { return "via " + via }

// vias returns a subject of w for each route into the control plane.
func (p *pair) vias(ctx context.Context, w *Workload, vias ...string) ([]*Subject, error) {
	var subjects []*Subject
	for _, via := range vias {
		addrs, err := Route(ctx, p.local.Addrs(), via, p.host.opTimeout())
		if err != nil {
			return nil, err
		}
		subjects = append(subjects, w.Subject(viaName(via), addrs, p.host.opTimeout(), p.local.Processes()))
	}
	return subjects, nil
}

// ofEtcd returns the baseline subject.
func (p *pair) ofEtcd(ctx context.Context, w *EtcdWorkload, via string) (*Subject, error) {
	addrs, err := EtcdRoute(ctx, p.etcd.Addrs(), via, p.host.opTimeout())
	if err != nil {
		return nil, err
	}
	return w.Subject(EtcdName, addrs, p.host.opTimeout(), p.etcd.Processes()), nil
}

// suitePuts compares writes with etcd: with one client, and with enough clients to make the most of
// batching.
func suitePuts(ctx context.Context, s *suite) error {
	return s.withPairs(ctx, "put", func(p *pair) error {
		for _, clients := range []int{aloneClients, manyClients, maxSuiteClients} {
			if err := p.puts(ctx, clients); err != nil {
				return err
			}
		}
		return nil
	})
}

func (p *pair) puts(ctx context.Context, clients int) (err error) {
	w, err := NewPut(p.docs, clients)
	if err != nil {
		return err
	}
	etcdPut, err := NewEtcdPut(p.etcdDocs, clients)
	if err != nil {
		return err
	}
	vias := []string{viaLeader}
	if p.nodes > 1 && clients < maxSuiteClients {
		vias = append(vias, viaFollower)
	}
	subjects, err := p.vias(ctx, w, vias...)
	if err != nil {
		return err
	}
	etcd, err := p.ofEtcd(ctx, etcdPut, viaLeader)
	if err != nil {
		return err
	}
	subjects = append(subjects, etcd)
	if len(vias) > 1 && clients == manyClients {
		follower, err := p.ofEtcd(ctx, etcdPut, viaFollower)
		if err != nil {
			return err
		}
		follower.Name = viaName(viaFollower) + ofEtcd
		subjects = append(subjects, follower)
	}
	if p.nodes == 1 && clients <= manyClients {
		// The disk's throughput for the same number of writers is the limit for any log.
		disk, err := NewFsync(p.dir, p.suite.options.DocumentBytes, clients)
		if err != nil {
			return err
		}
		defer closing(&err, disk.Close)
		subject, err := disk.Subject(FsyncName)
		if err != nil {
			return err
		}
		subjects = append(subjects, subject)
	}
	return p.compare(ctx, "put", clients, EtcdName, subjects...)
}

// suiteGets compares linearizable reads with etcd: spread over all nodes, at the leader, and at the
// followers. The reads of a single node are also compared with the plain server.
func suiteGets(ctx context.Context, s *suite) error {
	return s.withPairs(ctx, "get", func(p *pair) error {
		strong, err := NewGet(p.docs, linearizable)
		if err != nil {
			return err
		}
		etcdGet, err := NewEtcdGet(p.etcdDocs, linearizable)
		if err != nil {
			return err
		}
		etcd := etcdGet.Subject(EtcdName, p.etcd.Addrs(), p.host.opTimeout(), p.etcd.Processes())
		if p.nodes == 1 {
			return p.getsOfOne(ctx, strong, etcd)
		}
		subjects, err := p.vias(ctx, strong, viaAll, viaLeader, viaFollower)
		if err != nil {
			return err
		}
		return p.compare(ctx, "get", manyClients, EtcdName, append(subjects, etcd)...)
	})
}

// getsOfOne measures the reads of a single node.
func (p *pair) getsOfOne(ctx context.Context, strong *Workload, etcd *Subject) error {
	weak, err := NewGet(p.docs, stale)
	if err != nil {
		return err
	}
	h := p.host
	plain, err := StartPlain(ctx, h.Executable, h.PlainVerb, h.Env, p.dir, strong)
	if err != nil {
		return err
	}
	p.atEnd(plain.Close)
	return p.compare(ctx, "get", manyClients, PlainName,
		strong.Subject(linearizable, p.local.Addrs(), h.opTimeout(), p.local.Processes()),
		weak.Subject(stale, p.local.Addrs(), h.opTimeout(), p.local.Processes()),
		etcd,
		strong.Subject(PlainName, plain.Addrs(), h.opTimeout(), plain.Processes()),
	)
}
