package suite

import (
	"context"
	"fmt"

	"github.com/oprc/oprc-pm/bench"
)

// The numbers of clients that the suite uses.
const (
	aloneClients    = 1
	manyClients     = 64
	maxSuiteClients = 256
)

// The read consistencies that the suite uses.
var linearizable, stale = bench.Consistencies[0], bench.Consistencies[2]

// pair is a control plane and an etcd of the same size, with the same documents,
// measured in turns.
type pair struct {
	*bench.Trial
	suite       *suite
	nodes       int
	local, etcd *bench.Local
	docs        *bench.Documents
	etcdDocs    *bench.EtcdDocuments
}

// withPairs lets fn measure a pair of three nodes each, and then a pair of one node each.
func (s *suite) withPairs(ctx context.Context, workload string, fn func(p *pair) error) error {
	for _, nodes := range []int{3, 1} {
		head := bench.Run{
			Name:     workload + ", " + bench.CountText(nodes, "node"),
			Settings: bench.SettingsOf(map[string]any{"nodes": nodes, "documents": s.options.Documents, "document_bytes": s.options.DocumentBytes}),
		}
		_, err := s.host.Conduct(head, func(x *bench.Trial) (err error) {
			p := &pair{Trial: x, suite: s, nodes: nodes}
			if p.etcd, err = x.Start(ctx, x.Host.StartEtcd, nodes); err != nil {
				return err
			}
			if p.local, err = x.Start(ctx, x.Host.StartLocal, nodes); err != nil {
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
	o, timeout := p.suite.options, p.Host.Timeout()
	if p.docs, err = bench.NewDocuments(p.local.Addrs(), bench.NewPrefix(), o.Documents, o.DocumentBytes, timeout); err != nil {
		return err
	}
	if p.etcdDocs, err = bench.NewEtcdDocuments(p.etcd.Addrs(), bench.NewPrefix(), o.Documents, o.DocumentBytes, timeout); err != nil {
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
func (p *pair) compare(ctx context.Context, workload string, clients int, baseline string, subjects ...*bench.Subject) error {
	o := p.suite.options
	plan := bench.Plan{
		Name:  suiteRun(workload, p.nodes, clients),
		Load:  bench.Load{Clients: clients, Warmup: o.Warmup, Duration: o.Turn},
		Turns: o.Turns, Subjects: subjects, Baseline: baseline,
		Settings: p.Run.Settings,
	}
	plan.Progress = p.Host.TurnProgress(plan.Name, plan.Turns)
	run, err := plan.Run(ctx)
	p.suite.report.Add(run)
	return err
}

// suiteRun returns the name of a run.
func suiteRun(workload string, nodes, clients int) string {
	return workload + ", " + bench.CountText(nodes, "node") + ", " + bench.CountText(clients, "client")
}

// viaName returns the name of the subject that uses a route into the control plane.
func viaName(via string) string { return "via " + via }

// vias returns a subject of w for each route into the control plane.
func (p *pair) vias(ctx context.Context, w *bench.Workload, vias ...string) ([]*bench.Subject, error) {
	var subjects []*bench.Subject
	for _, via := range vias {
		addrs, err := bench.Route(ctx, p.local.Addrs(), via, p.Host.Timeout())
		if err != nil {
			return nil, err
		}
		subjects = append(subjects, w.Subject(viaName(via), addrs, p.Host.Timeout(), p.local.Processes()))
	}
	return subjects, nil
}

// ofEtcd returns the baseline subject.
func (p *pair) ofEtcd(ctx context.Context, w *bench.EtcdWorkload, via string) (*bench.Subject, error) {
	addrs, err := bench.EtcdRoute(ctx, p.etcd.Addrs(), via, p.Host.Timeout())
	if err != nil {
		return nil, err
	}
	return w.Subject(bench.EtcdName, addrs, p.Host.Timeout(), p.etcd.Processes()), nil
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
	w, err := bench.NewPut(p.docs, clients)
	if err != nil {
		return err
	}
	etcdPut, err := bench.NewEtcdPut(p.etcdDocs, clients)
	if err != nil {
		return err
	}
	vias := []string{bench.ViaLeader}
	if p.nodes > 1 && clients < maxSuiteClients {
		vias = append(vias, bench.ViaFollower)
	}
	subjects, err := p.vias(ctx, w, vias...)
	if err != nil {
		return err
	}
	etcd, err := p.ofEtcd(ctx, etcdPut, bench.ViaLeader)
	if err != nil {
		return err
	}
	subjects = append(subjects, etcd)
	if len(vias) > 1 && clients == manyClients {
		follower, err := p.ofEtcd(ctx, etcdPut, bench.ViaFollower)
		if err != nil {
			return err
		}
		follower.Name = viaName(bench.ViaFollower) + bench.OfEtcd
		subjects = append(subjects, follower)
	}
	if p.nodes == 1 && clients <= manyClients {
		// The disk's throughput for the same number of writers is the limit for any log.
		disk, err := bench.NewFsync(p.Dir, p.suite.options.DocumentBytes, clients)
		if err != nil {
			return err
		}
		defer bench.Closing(&err, disk.Close)
		subject, err := disk.Subject(bench.FsyncName)
		if err != nil {
			return err
		}
		subjects = append(subjects, subject)
	}
	return p.compare(ctx, "put", clients, bench.EtcdName, subjects...)
}

// suiteGets compares linearizable reads with etcd: spread over all nodes, at the leader, and at the
// followers. The reads of a single node are also compared with the plain server.
func suiteGets(ctx context.Context, s *suite) error {
	return s.withPairs(ctx, "get", func(p *pair) error {
		strong, err := bench.NewGet(p.docs, linearizable)
		if err != nil {
			return err
		}
		etcdGet, err := bench.NewEtcdGet(p.etcdDocs, linearizable)
		if err != nil {
			return err
		}
		etcd := etcdGet.Subject(bench.EtcdName, p.etcd.Addrs(), p.Host.Timeout(), p.etcd.Processes())
		if p.nodes == 1 {
			return p.getsOfOne(ctx, strong, etcd)
		}
		subjects, err := p.vias(ctx, strong, bench.ViaAll, bench.ViaLeader, bench.ViaFollower)
		if err != nil {
			return err
		}
		return p.compare(ctx, "get", manyClients, bench.EtcdName, append(subjects, etcd)...)
	})
}

// getsOfOne measures the reads of a single node.
func (p *pair) getsOfOne(ctx context.Context, strong *bench.Workload, etcd *bench.Subject) error {
	weak, err := bench.NewGet(p.docs, stale)
	if err != nil {
		return err
	}
	h := p.Host
	plain, err := bench.StartPlain(ctx, h.Executable, h.PlainVerb, h.Env, p.Dir, strong)
	if err != nil {
		return err
	}
	p.AtEnd(plain.Close)
	return p.compare(ctx, "get", manyClients, bench.PlainName,
		strong.Subject(linearizable, p.local.Addrs(), h.Timeout(), p.local.Processes()),
		weak.Subject(stale, p.local.Addrs(), h.Timeout(), p.local.Processes()),
		etcd,
		strong.Subject(bench.PlainName, plain.Addrs(), h.Timeout(), plain.Processes()),
	)
}
