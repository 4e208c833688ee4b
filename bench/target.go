package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// OprcName is the name of the target that is a control plane.
const OprcName = "oprc"

// Targets lists the targets that can be loaded.
var Targets = []string{OprcName, EtcdName, PlainName, FsyncName}

// Others lists the targets that a control plane can be compared with.
var Others = []string{PlainName, EtcdName, FsyncName}

// target is something that holds the documents of a run.
type target interface {
	// workload returns the run's workload for a consistency, ready to run.
	workload(ctx context.Context, consistency string) (loadable, error)
	// close removes what was stored, unless the target ends with the run.
	close(ctx context.Context) error
}

// loadable is a workload of one target.
type loadable struct {
	// name distinguishes it from other workloads of the same target.
	name    string
	subject func(name string) (*Subject, error)
}

// openTarget starts or connects to a target and stores the documents. workloads belong to the
// target that it is compared with.
func (h *Host) openTarget(ctx context.Context, o Options, name, dir string, workloads []*Workload) (target, error) {
	dir = filepath.Join(dir, name)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("make folder: %w", err)
	}
	switch name {
	case OprcName:
		return h.openOprc(ctx, o, dir)
	case EtcdName:
		return h.openEtcd(ctx, o, dir)
	case PlainName:
		return h.openPlain(ctx, o, dir, workloads)
	case FsyncName:
		return openFsync(o, dir)
	}
	return nil, fmt.Errorf("target %q is not one of %s", name, strings.Join(Targets, ", "))
}

// httpTarget is a control plane, or a server that responds like one.
type httpTarget struct {
	host      *Host
	options   Options
	addrs     []string
	processes []Process
	docs      *Documents
	// stop stops what was started for the run. It is nil if nothing was started.
	stop func() error
	// made holds the workloads created so far. fixed, if set, holds the workloads of another target
	// whose responses this one serves.
	made, fixed []*Workload
}

func (h *Host) openOprc(ctx context.Context, o Options, dir string) (target, error) {
	t := &httpTarget{host: h, options: o}
	if o.Local > 0 {
		local, err := h.startLocal(ctx, o.Local, dir)
		if err != nil {
			return nil, err
		}
		t.addrs, t.processes, t.stop = local.Addrs(), local.Processes(), local.Close
	} else if err := t.reach(o.Servers); err != nil {
		return nil, err
	}
	return t.fill(ctx)
}

// openPlain starts a plain server with the responses of the workloads, if they can be known in
// advance.
func (h *Host) openPlain(ctx context.Context, o Options, dir string, workloads []*Workload) (target, error) {
	t := &httpTarget{host: h, options: o}
	t.options.Via = Vias[0]
	if o.Target == PlainName && o.Local == 0 {
		if err := t.reach(o.Servers); err != nil {
			return nil, err
		}
		return t.fill(ctx)
	}
	if len(workloads) > 0 && workloads[0].answers != nil {
		t.fixed = workloads
	}
	plain, err := StartPlain(ctx, h.Executable, h.PlainVerb, h.Env, dir, t.fixed...)
	if err != nil {
		return nil, err
	}
	t.addrs, t.processes, t.stop = plain.Addrs(), plain.Processes(), plain.Close
	if t.fixed != nil {
		return t, nil
	}
	return t.fill(ctx)
}

// reach uses servers that are already running. Their resource usage comes from their metrics.
func (t *httpTarget) reach(servers []string) (err error) {
	if t.addrs, err = ParseServers(servers); err == nil {
		t.addrs = withToken(t.host.Token, t.addrs)
	}
	t.processes = remoteProcesses(t.addrs)
	return err
}

func remoteProcesses(addrs []string) []Process {
	processes := make([]Process, len(addrs))
	for i, addr := range addrs {
		name, _ := withoutToken(addr)
		processes[i] = Process{Name: name, MetricsAddr: addr}
	}
	return processes
}

// fill stores the documents.
func (t *httpTarget) fill(ctx context.Context) (target, error) {
	docs, err := NewDocuments(t.addrs, newPrefix(), t.options.Documents, t.options.DocumentBytes, t.host.opTimeout())
	if err == nil {
		t.docs = docs
		t.host.progress("storing %d documents of %d bytes", t.options.Documents, t.options.DocumentBytes)
		err = docs.Store(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, t.close(ctx))
	}
	return t, nil
}

func (t *httpTarget) close(ctx context.Context) error {
	switch {
	case t.stop != nil:
		return t.stop()
	case t.options.Keep || t.docs == nil:
		return nil
	}
	return t.docs.Remove(context.WithoutCancel(ctx))
}

func (t *httpTarget) workload(ctx context.Context, consistency string) (loadable, error) {
	via, err := Route(ctx, t.addrs, t.options.Via, t.host.opTimeout())
	if err != nil {
		return loadable{}, err
	}
	w := (*Workload)(nil)
	if t.fixed != nil {
		w = t.fixed[0]
	} else if w, err = t.options.workload(ctx, t.docs, consistency); err != nil {
		return loadable{}, err
	}
	t.made = append(t.made, w)
	return loadable{name: w.subjectName(), subject: func(name string) (*Subject, error) {
		return w.Subject(name, via, t.host.opTimeout(), t.processes), nil
	}}, nil
}

// fsyncTarget is a disk.
type fsyncTarget struct{ log *Fsync }

// openFsync creates a file for groups of records. By default a group is half of the clients, so
// that one group fills while another is written.
func openFsync(o Options, dir string) (target, error) {
	switch {
	case o.Workload != "put":
		return nil, fmt.Errorf("a disk has no workload like %q, only put", o.Workload)
	case o.Load.Rate > 0:
		return nil, errors.New("a group of records waits until it is full: a disk has no fixed rate")
	}
	group := cmp.Or(o.FsyncGroup, max(1, o.Load.Clients/2))
	log, err := NewFsync(dir, o.DocumentBytes, group)
	if err != nil {
		return nil, err
	}
	return &fsyncTarget{log: log}, nil
}

func (t *fsyncTarget) workload(context.Context, string) (loadable, error) {
	return loadable{name: "put", subject: t.log.Subject}, nil
}

func (t *fsyncTarget) close(context.Context) error { return t.log.Close() }
