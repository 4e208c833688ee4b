package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/storage/bolt"
)

// asidePrefix is the name prefix of the directories that damaged data is moved to. They are inside
// the data directory, because a rename within one disk loses nothing.
const asidePrefix = "aside-"

// SetAside is what Rejoin or Rebuild did.
type SetAside struct {
	DataDir string `json:"data_dir"`
	// Voters are the voters that were recorded in the directory.
	Voters []Peer `json:"voters"`
	// To is where the data is now.
	To    string   `json:"to"`
	Moved []string `json:"moved"`
}

// ErrOnlyCopy is returned by Rejoin when the directory may be the only one that
// holds the cluster's data.
var ErrOnlyCopy = errors.New("this directory may hold the only copy of the cluster's data")

// lockStopped locks a directory regardless of its content.
func lockStopped(dir string) (*Dir, error) {
	info, err := os.Stat(dir)
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		return nil, fmt.Errorf("%s is not a directory", dir)
	}
	d := &Dir{Path: dir}
	return d, d.acquire()
}

// Rejoin moves everything in the data directory of a stopped node aside, so that it next starts as
// a new, empty node and joins the cluster. Without force, Rejoin refuses if the directory shows no
// other voter, because then no other node has the data.
func Rejoin(dir string, force bool) (r SetAside, err error) {
	d, err := lockStopped(dir)
	if err != nil {
		return r, err
	}
	defer d.Close()
	r.DataDir = dir
	voters, known := d.votersKnown()
	r.Voters = voters
	own := d.ownID()
	others := 0
	for _, v := range voters {
		if v.ID != own {
			others++
		}
	}
	switch {
	case force:
	case known && others == 0:
		return r, fmt.Errorf("%w: it knows of no other voter; restore a backup into a new directory, or use force", ErrOnlyCopy)
	case !known && !d.knowsPeers(own):
		return r, fmt.Errorf("%w: its list of voters cannot be read, and no other node is remembered; use force if there are other nodes", ErrOnlyCopy)
	}
	return r, d.setAside(&r, slices.Concat([]string{"fsm", "promise.json", raiseFile, tempName, ReserveName, "raft"}, asideLast))
}

// asideLast are the files that identify this node and its peers. They are moved after the data, so
// that after an interrupted move the command can be repeated, or the next start finishes the move.
var asideLast = []string{"names.json", "peers.json", "node.json"}

// finishSetAside completes an interrupted move. Without its log, the node cannot keep its old
// identity.
func (d *Dir) finishSetAside(logger *slog.Logger) error {
	to, err := d.unfinished()
	if to == "" || err != nil {
		return err
	}
	if err := d.moveTo(&SetAside{To: to}, asideLast); err != nil {
		return err
	}
	logger.Warn("finished an interrupted move of the data directory; this node starts as a new node", "to", to)
	return nil
}

// unfinished returns the target of a move that a power or disk failure interrupted, or "". In that
// case the log is already there, and the node's identity is still here.
func (d *Dir) unfinished() (string, error) {
	if !d.exists("node.json") || d.exists(stableFile) {
		return "", nil
	}
	entries, err := os.ReadDir(d.Path) // sorted, and so by time
	if err != nil {
		return "", err
	}
	for _, entry := range slices.Backward(entries) {
		if strings.HasPrefix(entry.Name(), asidePrefix) {
			to := Dir{Path: d.File(entry.Name())}
			if to.exists("raft") && !to.exists("node.json") {
				return to.Path, nil
			}
			break
		}
	}
	return "", nil
}

// Rebuild moves the state file of a stopped node aside; the next start recreates it from the
// snapshot and the log. Rebuild refuses if they are not sufficient for that.
func Rebuild(dir string) (r SetAside, err error) {
	report, err := Check(dir)
	if err != nil {
		return r, err
	}
	for _, p := range report.Problems {
		if p.File != filepath.Join(dir, filepath.FromSlash(StateFile)) {
			return r, &DamageError{File: p.File, Err: fmt.Errorf("the state cannot be rebuilt: %s", p.Problem), Remedy: p.Remedy}
		}
	}
	d, err := lockStopped(dir)
	if err != nil {
		return r, err
	}
	defer d.Close()
	r.DataDir, r.Voters = dir, report.Configuration
	return r, d.setAside(&r, []string{"fsm"})
}

// setAside moves those of names that exist.
func (d *Dir) setAside(r *SetAside, names []string) error {
	to := d.File(asidePrefix + time.Now().UTC().Format("20060102T150405.000Z"))
	if err := os.Mkdir(to, 0o700); err != nil {
		return fmt.Errorf("make directory: %w", err)
	}
	r.To, r.Moved = to, []string{}
	return d.moveTo(r, names)
}

// moveTo moves those of names that exist to r.To.
func (d *Dir) moveTo(r *SetAside, names []string) error {
	to := r.To
	for _, name := range names {
		err := os.Rename(d.File(name), filepath.Join(to, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return fmt.Errorf("move %s aside: %w", name, err)
		}
		r.Moved = append(r.Moved, name)
		if err := errors.Join(syncDir(to), syncDir(d.Path)); err != nil {
			return fmt.Errorf("move %s aside: %w", name, err)
		}
	}
	return nil
}

// ownID returns the node's server id, if it can be read.
func (d *Dir) ownID() string {
	var record nodeRecord
	if _, err := ReadJSON(d.File("node.json"), &record); err != nil {
		return ""
	}
	return record.ServerID
}

// knowsPeers reports whether an address of another server is remembered.
func (d *Dir) knowsPeers(own string) bool {
	addrs := map[string]string{}
	if _, err := ReadJSON(d.File("peers.json"), &addrs); err != nil {
		return false
	}
	delete(addrs, own)
	return len(addrs) > 0
}

// votersKnown finds the newest readable configuration. known is false if there is none, or if newer
// data cannot be read.
func (d *Dir) votersKnown() (voters []Peer, known bool) {
	report := check(d)
	if len(report.Configuration) > 0 {
		voters, known = votersOf(report.Configuration), true
	}
	for _, p := range report.Problems {
		if strings.HasPrefix(p.File, d.File("raft")) {
			known = false // there may have been a newer one
		}
	}
	if known {
		return voters, true
	}
	// The state keeps the configuration that was applied last.
	if m, err := bolt.CheckFile(d.File(StateFile)); err == nil && len(m.Configuration) > 0 {
		applied, err := decodeConfiguration(m.Configuration)
		if err == nil {
			return votersOf(applied), true
		}
	}
	if len(voters) > 1 {
		return voters, true
	}
	return voters, false
}

func votersOf(peers []Peer) []Peer {
	var voters []Peer
	for _, p := range peers {
		if !p.NonVoter {
			voters = append(voters, p)
		}
	}
	return voters
}

// decodeConfiguration is raft.DecodeConfiguration for bytes that may be damaged.
func decodeConfiguration(b []byte) (peers []Peer, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("decode configuration: %v", cause)
		}
	}()
	return peersOf(raft.DecodeConfiguration(b).Servers), nil
}
