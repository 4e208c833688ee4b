package bench

import (
	"context"
	"time"
)

// plane is a control plane that an experiment started, with its packages.
type plane struct {
	*Local
	host Host
	// addrs are where clients reach the nodes.
	addrs []string
	docs  *bulk
	// stored is how many of the packages exist.
	stored int
}

// startPlane starts an empty control plane, for at most so many packages of a size.
func (x *Trial) startPlane(ctx context.Context, nodes, most, bytes int) (*plane, error) {
	docs, err := newBulk(NewPrefix(), most, bytes)
	if err != nil {
		return nil, err
	}
	local, err := x.Start(ctx, x.Host.StartLocal, nodes)
	if err != nil {
		return nil, err
	}
	return &plane{Local: local, host: x.Host, addrs: local.Addrs(), docs: docs}, nil
}

// startFilled starts a control plane and stores all its packages.
func (x *Trial) startFilled(ctx context.Context, nodes, packages, bytes int) (*plane, error) {
	p, err := x.startPlane(ctx, nodes, packages, bytes)
	if err != nil {
		return nil, err
	}
	return p, p.fill(ctx, packages)
}

// fill stores packages until there are count.
func (p *plane) fill(ctx context.Context, count int) error {
	if count <= p.stored {
		return nil
	}
	p.host.Logf("storing %s", CountText(count-p.stored, "package"))
	began := time.Now()
	if err := p.docs.fill(ctx, &p.host, p.addrs, p.stored, count); err != nil {
		return err
	}
	p.host.Logf("stored %.0f packages/s", float64(count-p.stored)/time.Since(began).Seconds())
	p.stored = count
	return nil
}

// subject turns a workload into a subject whose clients are spread over the nodes.
func (p *plane) subject(name string, w *Workload) *Subject {
	return w.Subject(name, p.addrs, p.host.Timeout(), p.Processes())
}

// connect returns the connection of client number i. It does no I/O.
func (p *plane) connect(i int) *Connection {
	return NewConnection(p.addrs[i%len(p.addrs)], p.host.Timeout())
}

// gets returns a subject that reads the stored packages.
func (p *plane) gets(name string) *Subject { return p.subject(name, p.docs.gets(p.stored)) }

// puts returns a subject that rewrites the stored packages.
func (p *plane) puts(name string, clients int) *Subject {
	return p.subject(name, p.docs.puts(p.stored, clients))
}

// verify reads back from every node all packages that were rewritten, and a sample of the others.
func (p *plane) verify(ctx context.Context) error {
	return p.docs.verify(ctx, &p.host, p.addrs, p.stored, sampleStep(p.stored))
}

// verifyAll reads back all packages from every node.
func (p *plane) verifyAll(ctx context.Context) error {
	return p.docs.verify(ctx, &p.host, p.addrs, p.stored, 1)
}

// sampleStep returns the distance between the packages of a sample, so that it takes a few seconds
// at most to read.
func sampleStep(packages int) int { return max(1, packages/5000) }
