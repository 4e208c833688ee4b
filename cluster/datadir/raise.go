package datadir

import (
	"fmt"
	"os"

	"github.com/oprc/oprc-pm/internal/shell"
)

const (
	// raiseFile is there while the index is being raised.
	raiseFile = "raise.json"
	// tempName is the directory for files that need not survive a crash.
	tempName = "tmp"
)

// raising is the content of raiseFile.
type raising struct {
	From uint64 `json:"from"`
	To   uint64 `json:"to"`
}

// TempDir is a directory for files that need not survive the node. It is emptied when
// the node opens.
func (d *Dir) TempDir() (string, error) {
	dir := d.File(tempName)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", fmt.Errorf("make directory: %w", err)
	}
	return dir, nil
}

// CleanRestore runs during opening, and handles what a crash during a restore left behind.
func (d *Dir) CleanRestore() error {
	if err := os.RemoveAll(d.File(tempName)); err != nil {
		return fmt.Errorf("empty directory: %w", err)
	}
	var r raising
	found, err := ReadJSON(d.File(raiseFile), &r)
	if err == nil && found {
		err = fmt.Errorf("this node stopped while it led the cluster from index %d to %d for a restore, and cannot know whether the other nodes followed: "+
			"let it rejoin with its data moved aside (oprc-pm cluster rejoin --data-dir %s)", r.From, r.To, shell.Quote(d.Path))
	}
	return err
}

// MarkRaise records that this leader is about to raise the index. If it restarts with the marker in
// place, it must not continue with its data.
func (d *Dir) MarkRaise(from, to uint64) error {
	// gofail: var raiseBeforeMark struct{}
	return writeJSON(d.File(raiseFile), raising{From: from, To: to})
}

// UnmarkRaise records that the other nodes have followed, or that nothing was raised.
func (d *Dir) UnmarkRaise() error { return removeSync(d.File(raiseFile)) }
