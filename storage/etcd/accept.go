package etcd

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/oprc/oprc-pm/storage"
)

// Acceptance describes the effect of accepting the keys in etcd as they are.
type Acceptance struct {
	Endpoints []string `json:"endpoints"`
	Prefix    string   `json:"prefix"`
	// Index of the newest entry.
	Index uint64 `json:"index"`
	// Fits is true if the keys match the committed entries, so there is nothing to accept.
	// Otherwise Problem explains the mismatch.
	Fits    bool   `json:"fits"`
	Problem string `json:"problem,omitempty"`
	// Differences lists the keys that other writers changed, as far as is known. Complete is true
	// if etcd still has all of their previous values.
	Differences []Difference `json:"differences"`
	Complete    bool         `json:"complete"`
	// Changes lists the resulting changes to other keys and to documents of legacy package
	// managers. Index keys are only counted.
	Changes   []KeyChange `json:"changes"`
	IndexKeys int         `json:"index_keys"`
	// ByThemselves is true if nodes adopt the changes at startup, without an explicit acceptance.
	ByThemselves bool `json:"by_themselves"`
	Done         bool `json:"done"`

	// lost lists our documents that no longer exist.
	lost []KeyChange
}

// KeyChange describes what happens to a key, and why.
type KeyChange struct {
	Key string `json:"key"`
	// Do is write, replace, remove or leave.
	Do  string `json:"do"`
	Why string `json:"why,omitempty"`
}

const (
	doWrite   = "write"
	doReplace = "replace"
	doRemove  = "remove"
	doLeave   = "leave"
)

// ErrNodesRun means that nodes are running. They hold the state, so nothing may be accepted without
// their knowledge.
var ErrNodesRun = errors.New("nodes are running, and they revert outside changes; stop them first")

// Accept checks whether the keys in etcd match the committed entries. If not, it computes a state
// that accepts the keys as they are. If do is true, it commits that state in one entry, provided
// that no node is running. Deps needs only the machine.
func Accept(ctx context.Context, cfg Config, deps Deps, do bool) (Acceptance, error) {
	if err := cfg.Validate(); err != nil {
		return Acceptance{}, err
	}
	s := newStore(cfg, deps)
	report, err := s.acceptOnce(ctx, do)
	return report, errors.Join(err, s.disconnect())
}

func (s *Store) acceptOnce(ctx context.Context, do bool) (Acceptance, error) {
	if err := s.dial(ctx); err != nil {
		return Acceptance{}, err
	}
	l, cause := s.load(ctx)
	if cause != nil && !errors.Is(cause, ErrChanged) {
		return Acceptance{}, cause
	}
	if cause == nil {
		return Acceptance{Endpoints: s.cfg.Endpoints, Prefix: s.cfg.Prefix, Index: l.version.head.Index, Fits: true, Complete: true}, nil
	}
	p, err := s.planAcceptance(ctx, l, cause)
	if err != nil || !do {
		return p.report, err
	}
	if nodes := l.nodes(); len(nodes) > 0 {
		return p.report, fmt.Errorf("%w: %s", ErrNodesRun, strings.Join(nodes, ", "))
	}
	if err := s.commitAcceptance(ctx, p); err != nil {
		return p.report, err
	}
	if _, err := s.load(ctx); err != nil {
		return p.report, fmt.Errorf("it was accepted, but does not fit: %w; check again", err)
	}
	p.report.Done = true
	return p.report, nil
}

// nodes returns the names of the nodes that are up.
func (l *loaded) nodes() []string {
	var names []string
	for key, kv := range l.register {
		if strings.HasPrefix(key, nodePrefix) {
			names = append(names, decodeNode(kv.Value).Name)
		}
	}
	slices.Sort(names)
	return names
}

// acceptance is an entry that turns the loaded keys into a valid state.
type acceptance struct {
	loaded  *loaded
	rebuilt *rebuild
	entry   *entry
	report  Acceptance
}

func (s *Store) planAcceptance(ctx context.Context, l *loaded, cause error) (*acceptance, error) {
	p := &acceptance{loaded: l, report: Acceptance{
		Endpoints: s.cfg.Endpoints, Prefix: s.cfg.Prefix, Index: l.content.head.Index, Problem: cause.Error(),
	}}
	var err error
	if p.report.Differences, p.report.Complete, err = s.differences(ctx, l); err != nil {
		return p, fmt.Errorf("find the differences: %w", err)
	}
	// Start a new term, so that proposals from earlier leader runs are rejected.
	h := head{
		Index: l.newestIndex() + 1, Prev: l.content.head.Index, Term: l.content.head.Term + 1,
		Node: s.cfg.Node.ID, Reviewed: l.content.head.Reviewed,
	}
	if p.rebuilt, err = rebuilt(l, s.machine, h, time.Now().UTC()); err != nil {
		return p, err
	}
	next := &version{head: h, tree: p.rebuilt.tree}
	err = next.tree.Scan(nil, nil, func(key, value []byte) (bool, error) {
		next.add(key, value)
		return true, nil
	})
	if err != nil {
		return p, err
	}
	if next.head.Format, err = storage.Format(next.tree); err != nil {
		return p, err
	}
	next.tell(&next.head)
	changes, err := p.rebuilt.changesTo(l)
	if err != nil {
		return p, err
	}
	p.entry = &entry{base: l.content, next: next, changes: changes}
	p.describe()
	return p, nil
}

// newestIndex returns the index of the newest entry that left a trace.
func (l *loaded) newestIndex() uint64 {
	newest := l.content.head.Index
	_ = l.content.tree.Scan(nil, nil, func(key, value []byte) (bool, error) {
		if at, ok := bytes.CutPrefix(key, []byte(storage.RequestPrefix)); ok && len(at) == 8 {
			newest = max(newest, binary.BigEndian.Uint64(at))
		}
		newest = max(newest, storage.ResourceVersion(value))
		return true, nil
	})
	return newest
}

// describe completes the report.
func (p *acceptance) describe() {
	for _, c := range p.entry.changes {
		if bytes.HasPrefix(c.Key, []byte("index/")) {
			p.report.IndexKeys++
			continue
		}
		do := doReplace
		switch {
		case c.Value == nil:
			do = doRemove
		case c.Old == nil:
			do = doWrite
		}
		p.report.Changes = append(p.report.Changes, KeyChange{Key: string(c.Key), Do: do, Why: p.rebuilt.why[string(c.Key)]})
	}
	for _, c := range p.rebuilt.refused {
		if !p.rebuilt.has([]byte(c.Key)) {
			p.report.Changes = append(p.report.Changes, c)
		}
	}
	p.report.ByThemselves = p.explained()
}

// commitAcceptance commits the entry, on the condition that no other entry was committed and no
// node is up.
func (s *Store) commitAcceptance(ctx context.Context, p *acceptance) error {
	e := p.entry
	if ops, bytes := e.size(s.keys); ops+1 > s.cfg.MaxOps || bytes > s.cfg.MaxBytes {
		if err := e.stage(s.partBytes(), p.loaded.revision); err != nil {
			return fmt.Errorf("it is too large for etcd: %w", err)
		}
		if err := s.putParts(ctx, e); err != nil {
			return err
		}
	}
	if err := s.putAside(ctx, p); err != nil {
		return err
	}
	r := e.request(s.keys, func([]byte) ([]byte, bool) { return nil, false }, nil)
	nodes := clientv3.Compare(clientv3.CreateRevision(s.keys.of(nodePrefix)), "=", 0).WithPrefix()
	r.conditions = append(r.conditions[:len(r.conditions):len(r.conditions)], nodes)
	resp, err := s.transact(ctx, r)
	if err != nil {
		return fmt.Errorf("commit what was accepted: %w", err)
	}
	if !resp.Succeeded {
		s.dropParts(ctx, e)
		return errors.New("a node started, or the keys changed again, in the meantime")
	}
	return nil
}

// putAside saves values of legacy package managers that overwrote our documents and cannot be
// adopted.
func (s *Store) putAside(ctx context.Context, p *acceptance) error {
	for _, c := range p.rebuilt.refused {
		if !p.rebuilt.has([]byte(c.Key)) {
			continue
		}
		request, cancel := s.attempt(ctx)
		_, err := s.client.Put(request, s.keys.of(rejectedPrefix+c.Key), string(p.loaded.legacy[c.Key].value))
		cancel()
		if err != nil {
			return fmt.Errorf("put aside %q: %w", c.Key, err)
		}
	}
	return nil
}
