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
	// subject returns the run's workload for a consistency, ready to run. If name is empty, the
	// subject gets the name of the workload.
	subject(ctx context.Context, consistency, name string) (*Subject, error)
	// close removes what was stored, unless the target ends with the run.
	close(ctx context.Context) error
}

// servers is what the targets with servers have in common.
type servers struct {
	host      *Host
	options   Options
	addrs     []string
	processes []Process
	// local is nil if the servers were already running.
	local *Local
	// remove deletes the documents. It is nil if there are none.
	remove func(ctx context.Context) error
}

// own uses servers that were started for the run.
func (s *servers) own(local *Local) {
	s.local, s.addrs, s.processes = local, local.Addrs(), local.Processes()
}

// reach uses the running servers that the options name. Their resource usage comes from their metrics.
func (s *servers) reach(token string) error {
	addrs, err := ParseServers(s.options.Servers)
	s.addrs = withToken(token, addrs)
	for _, addr := range s.addrs {
		name, _ := withoutToken(addr)
		s.processes = append(s.processes, Process{Name: name, MetricsAddr: addr})
	}
	return err
}

func (s *servers) close(ctx context.Context) error {
	switch {
	case s.local != nil:
		return s.local.Close()
	case s.options.Keep || s.remove == nil:
		return nil
	}
	return s.remove(context.WithoutCancel(ctx))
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
	servers
	docs *Documents
	// made holds the workloads created so far. fixed, if set, holds the workloads of another target
	// whose responses this one serves.
	made, fixed []*Workload
}

func (h *Host) openOprc(ctx context.Context, o Options, dir string) (target, error) {
	t := &httpTarget{servers: servers{host: h, options: o}}
	if o.Local > 0 {
		local, err := h.StartLocal(ctx, o.Local, dir)
		if err != nil {
			return nil, err
		}
		t.own(local)
	} else if err := t.reach(h.Token); err != nil {
		return nil, err
	}
	return t.fill(ctx)
}

// openPlain starts a plain server with the responses of the workloads, if they can be known in
// advance.
func (h *Host) openPlain(ctx context.Context, o Options, dir string, workloads []*Workload) (target, error) {
	t := &httpTarget{servers: servers{host: h, options: o}}
	t.options.Via = Vias[0]
	if o.Target == PlainName && o.Local == 0 {
		if err := t.reach(h.Token); err != nil {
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
	t.own(plain)
	if t.fixed != nil {
		return t, nil
	}
	return t.fill(ctx)
}

// fill stores the documents.
func (t *httpTarget) fill(ctx context.Context) (target, error) {
	docs, err := NewDocuments(t.addrs, NewPrefix(), t.options.Documents, t.options.DocumentBytes, t.host.Timeout())
	if err == nil {
		t.docs, t.remove = docs, docs.Remove
		t.host.Logf("storing %d documents of %d bytes", t.options.Documents, t.options.DocumentBytes)
		err = docs.Store(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, t.close(ctx))
	}
	return t, nil
}

func (t *httpTarget) subject(ctx context.Context, consistency, name string) (*Subject, error) {
	via, err := Route(ctx, t.addrs, t.options.Via, t.host.Timeout())
	if err != nil {
		return nil, err
	}
	var w *Workload
	if t.fixed != nil {
		w = t.fixed[0]
	} else if w, err = t.options.workload(ctx, t.docs, consistency); err != nil {
		return nil, err
	}
	t.made = append(t.made, w)
	name = cmp.Or(name, subjectName(w.Name, w.Consistency))
	return w.Subject(name, via, t.host.Timeout(), t.processes), nil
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

func (t *fsyncTarget) subject(_ context.Context, _, name string) (*Subject, error) {
	return t.log.Subject(cmp.Or(name, "put"))
}

func (t *fsyncTarget) close(context.Context) error { return t.log.Close() }
