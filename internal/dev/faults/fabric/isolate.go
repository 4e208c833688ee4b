//go:build linux

package fabric

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

// devices maps the device files that the simulated network (TUN) and disks (FUSE) need to their minor numbers. Some
// systems have these devices, but no files for them.
var devices = map[string]uint32{"/dev/net/tun": 200, "/dev/fuse": 229}

// findDevices creates any missing device files.
func findDevices() error {
	const misc = 10
	for path, number := range devices {
		if _, err := os.Stat(path); err == nil {
			continue
		}
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := unix.Mknod(path, unix.S_IFCHR|0o600, int(unix.Mkdev(misc, number))); err != nil {
			return fmt.Errorf("make %s: %w", path, err)
		}
	}
	return nil
}

// Isolate runs this program again, with args, in new network, mount and PID namespaces. There the child process can
// create network interfaces and mounts without affecting the machine, and all processes that it starts exit with it.
// Isolate returns the child's exit code.
func Isolate(args ...string) (int, error) {
	if err := findDevices(); err != nil {
		return 0, err
	}
	self, err := os.Executable()
	if err != nil {
		return 0, fmt.Errorf("find this program: %w", err)
	}
	cmd := exec.Command(self, args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS | syscall.CLONE_NEWPID,
		Pdeathsig:  syscall.SIGKILL,
	}
	if uid := os.Getuid(); uid != 0 {
		cmd.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: uid, Size: 1}}
		cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}}
	}
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	defer signal.Stop(signals)
	if err := cmd.Start(); err != nil {
		return 0, fmt.Errorf("start in namespaces of its own, which this system may not allow: %w", err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for {
		select {
		case s := <-signals:
			_ = cmd.Process.Signal(s) // It may have exited in the meantime.
		case err := <-ended:
			if _, ok := errors.AsType[*exec.ExitError](err); err != nil && !ok {
				return 0, err
			}
			return cmd.ProcessState.ExitCode(), nil
		}
	}
}
