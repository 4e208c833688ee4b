//go:build linux

package campaign

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"

	"github.com/oprc/oprc-pm/internal/dev/faults/disk"
	"github.com/oprc/oprc-pm/storage"
)

// copyKinds are faults that wipe, replace or corrupt a server's data directory. Each makes a server lose its data, so
// only one of them is injected between two fault-free periods.
var copyKinds = []kind{
	{"disk-lost", "a server comes back with an empty disk", dataLossFault(func(_ context.Context, _ *round, s *server) error {
		return s.disk.Wipe()
	})},
	{"disk-yesterday", "a server comes back with an old copy of its disk", func(ctx context.Context, r *round) (func() error, error) {
		if !r.copied {
			// The first time this fault is injected, it only copies the disk. Later injections put that copy back.
			s := theVictim(ctx, r)
			release := s.hold()
			defer release()
			s.kill()
			r.copied = true
			return nothing, disk.Copy(r.copyDir(), s.disk.BackingDir())
		}
		return dataLossFault(func(_ context.Context, r *round, s *server) error {
			return errors.Join(s.disk.Wipe(), s.disk.Load(r.copyDir()))
		})(ctx, r)
	}},
	{"bit", "a bit of a file of a stopped server is another one", dataLossFault(func(_ context.Context, r *round, s *server) error {
		s.setAutoRecover(true)
		return flipBit(r, s.disk.BackingDir())
	})},
}

func (r *round) copyDir() string { return filepath.Join(r.Dir, "copy") }

// theVictim returns the one server that may lose its data, and chooses it if there is none yet. All faults that destroy
// data hit the same server, because a Raft cluster of three does not survive the loss of two voters.
func theVictim(ctx context.Context, r *round) *server {
	r.victim = cmp.Or(r.victim, anyone(ctx, r))
	return r.victim
}

// dataLossFault returns a fault that kills the server that theVictim returns, and calls do to damage that server's
// disk. The fault does nothing if a server has lost its data since the last fault-free period.
func dataLossFault(do func(context.Context, *round, *server) error) func(context.Context, *round) (func() error, error) {
	return func(ctx context.Context, r *round) (func() error, error) {
		if r.dataLost {
			return nil, nil
		}
		r.dataLost = true
		s := theVictim(ctx, r)
		release := s.hold()
		s.kill()
		return func() error { release(); return nil }, do(ctx, r, s)
	}
}

// flipBit changes one bit of a file that is not empty.
func flipBit(r *round, dir string) error {
	var files []string
	err := filepath.WalkDir(dir, func(path string, entry os.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		if info, err := entry.Info(); err != nil || info.Size() == 0 {
			return err
		}
		files = append(files, path)
		return nil
	})
	if err != nil || len(files) == 0 {
		return err
	}
	path := files[r.random.IntN(len(files))]
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	info, err := file.Stat()
	if err != nil {
		return err
	}
	// Choose a byte in the first MiB, because the rest of the file may never have been written.
	at := r.random.Int64N(min(info.Size(), 1<<20))
	value := make([]byte, 1)
	if _, err := file.ReadAt(value, at); err != nil {
		return err
	}
	value[0] ^= 1 << r.random.IntN(8)
	_, err = file.WriteAt(value, at)
	r.Log.Debug("another bit", "file", strings.TrimPrefix(path, dir), "at", at)
	return err
}

// recoveryCommand matches the repair command that a server prints in its log when it cannot start.
var recoveryCommand = regexp.MustCompile(`oprc-pm (cluster re[a-z]+) --data-dir (\S+)$`)

// setAutoRecover turns automatic recovery on or off. While it is on, a server that has exited with a suggested recovery
// command gets that command run before its next start.
func (s *server) setAutoRecover(is bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.autoRecover = is
}

// runRecovery runs the recovery command that the server printed before it exited, if autoRecover is set. The caller
// holds mu.
func (s *server) runRecovery() error {
	if !s.autoRecover {
		return nil
	}
	log, err := os.ReadFile(filepath.Join(s.dir, s.name+".log"))
	if err != nil {
		return err
	}
	words := strings.TrimSpace(string(log[max(0, len(log)-4096):]))
	found := recoveryCommand.FindStringSubmatch(words)
	if found == nil {
		return nil
	}
	args := append(strings.Fields(found[1]), "--data-dir", found[2])
	p, err := launch(s.host, s.program, filepath.Join(s.dir, s.name+".mended.log"), nil, args...)
	if err != nil {
		return err
	}
	<-p.done
	return nil
}

// twinKinds are faults in which a second machine runs under the identity of an existing server.
var twinKinds = []kind{
	{"twin", "a copy of a server's disk runs beside it", func(ctx context.Context, r *round) (func() error, error) {
		if r.twinned || r.dataLost {
			return nil, nil
		}
		// This fault counts as a loss of data. The server that runs on the copied disk may take the original's place in
		// the Raft cluster, and the log entries that it then receives are lost when the copy is wiped.
		r.dataLost = true
		s := theVictim(ctx, r)
		release := s.hold()
		s.kill()
		err := r.twin.disk.Load(s.disk.BackingDir())
		release()
		if err != nil {
			return nil, err
		}
		return r.runTwin(s)
	}},
	{"namesake", "an empty machine has the name of a server", func(ctx context.Context, r *round) (func() error, error) {
		if r.twinned {
			return nil, nil
		}
		// If the real server is down for long enough, the spare machine (r.twin) takes over its vote, and that voter's
		// data is lost when the spare machine is wiped. So the spare machine must use the name of the one server that
		// may lose its data.
		return r.runTwin(theVictim(ctx, r))
	}},
}

// runTwin starts oprc-pm on the spare machine r.twin, under the identity of s.
func (r *round) runTwin(s *server) (end func() error, err error) {
	args := make([]string, len(s.args))
	for i, arg := range s.args {
		arg = strings.ReplaceAll(arg, s.dataDir(), r.twin.dataDir())
		if !strings.Contains(arg, ",") { // Keep the list of all servers unchanged.
			arg = strings.ReplaceAll(arg, s.host.Addr.String(), r.twin.host.Addr.String())
		}
		args[i] = arg
	}
	p, err := launch(r.twin.host, r.Program, filepath.Join(r.Dir, "twin.log"), nil, args...)
	if err != nil {
		return nil, err
	}
	r.twinned = true
	return func() error {
		p.signal(syscall.SIGKILL)
		<-p.done
		r.twinned = false
		return r.twin.disk.Wipe()
	}, nil
}

// removeTwinVoter removes the spare machine c.twin from the Raft members if it is a dead voter, as the control plane's
// alarm about a lost voter tells an operator to do. The spare machine becomes a voter if it runs under the name of a
// server that is down for long enough, and both may be members afterwards. A spare machine that is not a voter is left
// alone, because the control plane must remove that one by itself.
func (c *cluster) removeTwinVoter(ctx context.Context, members []storage.Member) error {
	for _, m := range members {
		if !m.Voter || m.Alive || !strings.HasPrefix(m.ClusterAddr, c.twin.host.Addr.String()+":") {
			continue
		}
		a, err := c.send(ctx, c.servers[0], http.MethodPost, "/api/v1/cluster/members/"+m.ID+"/remove", "", "")
		if err != nil {
			return err
		}
		return fmt.Errorf("the twin was a voter, and is being removed: status %d", a.status)
	}
	return nil
}
