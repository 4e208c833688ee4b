//go:build linux

package campaign

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/oprc/oprc-pm/internal/dev/faults/disk"
)

// bootID is the file from which a process learns whether the machine has rebooted.
const bootID = "/proc/sys/kernel/random/boot_id"

// changes are the operations that modify a disk.
var changes = []disk.Op{disk.Write, disk.Sync, disk.Create, disk.Rename, disk.Remove, disk.Resize}

var diskKinds = []kind{
	{"disk-full", "a disk is full", func(ctx context.Context, r *round) (func() error, error) {
		s := anyone(ctx, r)
		return s.disk.UndoFill, s.disk.Fill(int64(r.random.IntN(3)) * (4 << 20))
	}},
	{"disks-full", "all disks are full", func(_ context.Context, r *round) (func() error, error) {
		var err error
		for _, s := range r.servers {
			err = errors.Join(err, s.disk.Fill(0))
		}
		return func() error {
			var err error
			for _, s := range r.servers {
				err = errors.Join(err, s.disk.UndoFill())
			}
			return err
		}, err
	}},
	{"disk-slow", "a disk takes a tenth of a second for each sync", lasting(anyone, disk.Fault{Ops: []disk.Op{disk.Sync}, Delay: 100 * time.Millisecond})},
	{"disk-slow-leader", "the leader's disk is slow in everything", lasting(theLeader, disk.Fault{Ops: changes, Delay: 20 * time.Millisecond})},
	{"disk-hang", "a disk hangs", lasting(anyone, disk.Fault{Hang: true})},
	{"disk-hang-leader", "the leader's disk takes no changes", lasting(theLeader, disk.Fault{Ops: changes, Hang: true})},
	{"write-error", "one write fails", failing(disk.Write, syscall.EIO, true)},
	{"sync-error", "one sync fails", failing(disk.Sync, syscall.EIO, true)},
	{"read-error", "one read fails", failing(disk.Read, syscall.EIO, true)},
	{"name-error", "one change of names fails", failing(disk.Rename, syscall.EIO, true)},
	{"disk-broken", "all syncs fail from one on", failing(disk.Sync, syscall.EIO, false)},
	{"torn-write", "a server dies in the middle of a write", dying(disk.Write, 200)},
	{"die-at-sync", "a server dies at a sync", dying(disk.Sync, 50)},
	{"die-at-create", "a server dies while it makes a file", dying(disk.Create, 3)},
	{"die-at-rename", "a server dies while it renames a file", dying(disk.Rename, 3)},
	{"die-at-remove", "a server dies while it removes a file", dying(disk.Remove, 3)},
	{"power", "a machine loses its power", func(ctx context.Context, r *round) (func() error, error) {
		return r.losePower(anyone(ctx, r))
	}},
	{"power-leader", "the leader's machine loses its power", func(ctx context.Context, r *round) (func() error, error) {
		return r.losePower(theLeader(ctx, r))
	}},
	{"power-all", "all machines lose their power", func(_ context.Context, r *round) (func() error, error) {
		return r.losePower(r.servers...)
	}},
}

// lasting returns a fault that adds f to the disk of the server that who picks. f stays active until the fault is
// ended.
func lasting(who choice, f disk.Fault) func(context.Context, *round) (func() error, error) {
	return func(ctx context.Context, r *round) (func() error, error) {
		s := who(ctx, r)
		s.disk.Add(f)
		return func() error { s.disk.Heal(); return nil }, nil
	}
}

// failing returns a fault that makes the disk operation op fail with errno on a random server, after a few successful
// ones. With once, only one operation fails.
func failing(op disk.Op, errno syscall.Errno, once bool) func(context.Context, *round) (func() error, error) {
	return func(ctx context.Context, r *round) (func() error, error) {
		s := anyone(ctx, r)
		s.disk.Add(disk.Fault{Ops: []disk.Op{op}, Err: errno, Once: once, Skip: r.random.IntN(20)})
		return func() error { s.disk.Heal(); return nil }, nil
	}
}

// dying returns a fault that kills a random server in the middle of the disk operation op, after fewer than most
// successful ones.
func dying(op disk.Op, most int) func(context.Context, *round) (func() error, error) {
	return func(ctx context.Context, r *round) (func() error, error) {
		s := anyone(ctx, r)
		s.disk.Add(disk.Fault{Ops: []disk.Op{op}, Once: true, Skip: r.random.IntN(most), TornWrite: true, Err: syscall.EIO, OnHit: func(disk.Op, string) {
			if p := s.running(); p != nil {
				p.signal(syscall.SIGKILL)
			}
		}})
		return func() error { s.disk.Heal(); return nil }, nil
	}
}

// losePower simulates a power cut: it kills the servers, and discards a random part of the unsynced data on their
// disks.
func (r *round) losePower(servers ...*server) (end func() error, err error) {
	var release []func()
	for _, s := range servers {
		release = append(release, s.hold())
		if p := s.running(); p != nil {
			p.signal(syscall.SIGKILL)
		}
	}
	for _, s := range servers {
		s.kill()
		lost, err := s.disk.LosePower(r.random)
		if err != nil {
			return nil, err
		}
		r.Log.Debug("lost with the power", "server", s.name, "changes", lost)
		if err := r.boot(s); err != nil {
			return nil, err
		}
	}
	return func() error {
		for _, f := range release {
			f()
		}
		return nil
	}, nil
}

// boot makes a host look as if it had rebooted.
func (r *round) boot(s *server) error {
	file, err := os.CreateTemp(r.Dir, s.name+".boot-")
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(file, rand.Text())
	if err := errors.Join(err, file.Close()); err != nil {
		return err
	}
	return s.host.BindMount(bootID, filepath.Clean(file.Name()))
}
