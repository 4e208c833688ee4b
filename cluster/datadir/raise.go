package datadir

import (
	"fmt"
	"os"

	"github.com/oprc/oprc-pm/internal/shell"
)

const (
	// raiseFile is there while the index is being raised.
	raiseFile = "raise.json"
	// tempName is the directory that holds what a crash may lose.
	tempName = "tmp"
)

// raising is what raiseFile says.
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

// CleanRestore is the part of opening that concerns restores: what a crash left.
func (d *Dir) CleanRestore() error {
	if err := os.RemoveAll(d.File(tempName)); err != nil {
		return fmt.Errorf("empty directory: %w", err)
	}
	var r raising
	found, err := ReadJSON(d.File(raiseFile), &r)
	if err == nil && found {
		err = fmt.Errorf("this node ended while it led the cluster from index %d to %d for a restore, and cannot know whether the others followed: "+
			"let it rejoin with its data moved aside (oprc-pm cluster rejoin --data-dir %s)", r.From, r.To, shell.Quote(d.Path))
	}
	return err
}

// MarkRaise records that this leader is about to raise the index: one that comes back
// must not go on with what it has.
func (d *Dir) MarkRaise(from, to uint64) error {
	// gofail: var raiseBeforeMark struct{}
	return writeJSON(d.File(raiseFile), raising{From: from, To: to})
}

// UnmarkRaise records that the others have followed, or that nothing was raised.
func (d *Dir) UnmarkRaise() error { return removeSync(d.File(raiseFile)) }
