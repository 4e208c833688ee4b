package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/bolt"
)

// CheckProblem is one thing that is wrong with a data directory.
type CheckProblem struct {
	File    string `json:"file"`
	Problem string `json:"problem"`
	Remedy  string `json:"remedy,omitempty"`
}

// CheckedSnapshot describes a snapshot that was checked.
type CheckedSnapshot struct {
	ID    string `json:"id"`
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
	Bytes int64  `json:"bytes"`
	Whole bool   `json:"whole"`
}

// CheckedState describes the state file that was checked.
type CheckedState struct {
	Index  uint64 `json:"index"`
	Term   uint64 `json:"term"`
	Digest string `json:"digest"`
	Bytes  int64  `json:"bytes"`
	// Trusted is false if the next start rebuilds the file, see the power-loss rule.
	Trusted bool `json:"trusted"`
}

// CheckReport is what Check found.
type CheckReport struct {
	Position
	DataDir       string            `json:"data_dir"`
	LogStore      string            `json:"log_store"`
	Term          uint64            `json:"term"`
	FirstIndex    uint64            `json:"first_index"`
	Configuration []Peer            `json:"configuration"`
	Snapshots     []CheckedSnapshot `json:"snapshots"`
	State         *CheckedState     `json:"state,omitempty"`
	// Problems keep the node from starting or from working correctly. Notes do not.
	Problems []CheckProblem `json:"problems"`
	Notes    []string       `json:"notes"`
}

// checker checks a directory that no node has open.
type checker struct {
	*Dir
	report *CheckReport
}

// Check verifies the data directory of a stopped node without changing it: identity, term and vote,
// log, snapshots and state, as far as their contents allow. An error means that nothing could be
// checked; problems are listed in the report.
func Check(dir string) (CheckReport, error) {
	if info, err := os.Stat(dir); err != nil {
		return CheckReport{}, err
	} else if !info.IsDir() {
		return CheckReport{}, fmt.Errorf("%s is not a directory", dir)
	}
	d := &Dir{Path: dir}
	if err := d.share(); errors.Is(err, ErrInUse) {
		return CheckReport{}, fmt.Errorf("%w: stop the node first", err)
	} else if err != nil {
		return CheckReport{}, err
	}
	defer d.Close()
	return check(d), nil
}

// check is Check for a directory that is already locked.
func check(d *Dir) CheckReport {
	report := CheckReport{DataDir: d.Path, Problems: []CheckProblem{}, Notes: []string{}, Snapshots: []CheckedSnapshot{}, Configuration: []Peer{}}
	c := &checker{Dir: d, report: &report}
	if !c.checkRecord() {
		return report
	}
	c.checkStableStore()
	c.checkSnapshots()
	c.checkLog()
	c.checkState()
	if len(report.Problems) == 0 {
		// Run the checks of a start too, so that Check never passes what a start refuses.
		c.try("", c.RejoinRemedy(), c.Verify)
	}
	return report
}

// sound runs check and returns its result as an error, for callers that are about to rewrite the
// directory. A damaged snapshot is ignored if a later one is intact.
func (d *Dir) sound() error {
	report := check(d)
	whole := uint64(0)
	for _, s := range report.Snapshots {
		if s.Whole {
			whole = max(whole, s.Index)
		}
	}
	spare := map[string]bool{}
	for _, s := range report.Snapshots {
		spare[d.File(SnapsDir, s.ID)] = s.Index > 0 && s.Index <= whole
	}
	for _, p := range report.Problems {
		if !spare[p.File] {
			return &DamageError{File: p.File, Err: errors.New(p.Problem), Remedy: p.Remedy}
		}
	}
	return nil
}

// problem records a problem with a file.
func (c *checker) problem(name string, err error, remedy string) {
	var known *DamageError
	switch {
	case isDiskFull(err):
		known = c.damage(name, fmt.Errorf("it could not be checked: %w", err), "make room in "+c.Path+" for a copy of it, or set TMPDIR to a directory with enough space, and check again")
	case !errors.As(err, &known):
		known = c.damage(name, err, remedy)
	}
	p := CheckProblem{File: known.File, Problem: known.Err.Error(), Remedy: known.Remedy}
	for _, other := range c.report.Problems {
		if other == p {
			return
		}
	}
	c.report.Problems = append(c.report.Problems, p)
}

func (c *checker) note(format string, args ...any) {
	c.report.Notes = append(c.report.Notes, fmt.Sprintf(format, args...))
}

// try runs a part of the check under Guard.
func (c *checker) try(name, remedy string, part func() error) {
	if err := c.Guard(name, remedy, part); err != nil {
		c.problem(name, err, remedy)
	}
}

// checkRecord reports whether the directory's node is known.
func (c *checker) checkRecord() bool {
	found, err := c.readRecord()
	switch {
	case err != nil:
		c.problem("node.json", err, c.RejoinRemedy())
		return false
	case !found:
		c.problem("node.json", errors.New("it is missing: this is not the data directory of a node"), "give the directory that the node was started with")
		return false
	}
	c.report.ServerID, c.report.ClusterID, c.report.LogStore = c.ServerID(), c.record.ClusterID, c.record.LogStore
	if c.Away() {
		c.note("the node left its cluster, and stays out until you run `oprc-pm cluster join`")
	}
	for _, name := range []string{"peers.json", "names.json"} {
		addrs := map[string]string{}
		if _, err := ReadJSON(c.File(name), &addrs); err != nil {
			c.note("%s is unreadable, but only holds hints: %v", c.File(name), err)
		}
	}
	var r raising
	if found, err := ReadJSON(c.File(raiseFile), &r); err != nil || found {
		c.problem(raiseFile, errors.New("the node stopped while it raised the index of the cluster for a restore"), c.RejoinRemedy())
	}
	c.try("promise.json", c.RejoinRemedy(), func() error {
		_, err := c.OpenPromises()
		return err
	})
	return true
}

// checkState checks that the state file is consistent in itself and with the log.
func (c *checker) checkState() {
	path := c.File(StateFile)
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) || err == nil && info.Size() == 0 {
		c.note("%s is missing: the next start rebuilds it from snapshot and log", path)
		return
	}
	if err != nil {
		c.problem(StateFile, err, c.RebuildRemedy())
		return
	}
	trusted := fsm.Trusted(c.File(StateDir))
	m, err := bolt.CheckFile(path)
	if !trusted {
		c.note("%s was not closed before the machine went down: the next start rebuilds it from snapshot and log", path)
		return
	}
	if err != nil {
		c.problem(StateFile, err, c.RebuildRemedy())
		return
	}
	c.report.State = &CheckedState{Index: m.Index, Term: m.Term, Digest: m.Digest.String(), Bytes: info.Size(), Trusted: trusted}
	c.try(StateFile, c.RebuildRemedy(), c.verifyState)
	if m.Index > c.report.LastIndex && c.logRead() {
		c.problem(c.LogName(), fmt.Errorf("log and snapshots end at index %d, but the state has applied index %d: the end of the log was lost", c.report.LastIndex, m.Index), c.RejoinRemedy())
	}
}

// logRead reports whether the log and the snapshots were read without a problem, so that their end
// is known.
func (c *checker) logRead() bool {
	for _, p := range c.report.Problems {
		if p.File == c.File(c.LogName()) || filepath.Dir(p.File) == c.File(c.LogName()) {
			return false
		}
	}
	return true
}

func stateClusterID(path string) (id string, err error) {
	db, err := bolt.Open(bolt.Config{Path: path, ReadOnly: true})
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	err = db.View(func(r storage.Reader, _ bolt.Meta) error {
		value, err := r.Get(storage.ClusterIDKey)
		id = string(value)
		return err
	})
	return id, err
}

// pathsBelow returns the names of the directories in dir.
func pathsBelow(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var names []string
	for _, e := range entries {
		if e.IsDir() && filepath.Ext(e.Name()) != ".tmp" {
			names = append(names, e.Name())
		}
	}
	return names, err
}
