package guard

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// process is one process of the data grid. The zero value means that none runs.
type process struct {
	PID, User int
	// Started is the process's start time, in clock ticks since boot. It tells two processes with the same PID apart.
	Started uint64
}

// findGrid returns the data grid's process among the pod's processes, which the directory proc lists. It picks the
// oldest process that has no parent in the pod and mounts the volume. The container runtime starts the data grid from
// outside the pod, so the data grid has no parent there. The other processes without a parent are this one (which is
// skipped), those of other containers (which don't mount the volume), and commands of kubectl exec (which start later).
// Without Linux capabilities, nothing more can be read about a process.
func findGrid(proc, volume string) (oldest process) {
	entries, _ := os.ReadDir(proc) // then none is found
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil || pid == 1 || pid == os.Getpid() {
			continue
		}
		found, isFirst := readProcess(filepath.Join(proc, entry.Name()), volume)
		if found.PID = pid; isFirst && (oldest.PID == 0 || found.Started < oldest.Started) {
			oldest = found
		}
	}
	return oldest
}

// readProcess reads a process from its directory in /proc; see proc_pid_stat(5). The second result is true if the
// process has no parent and mounts the volume.
func readProcess(dir, volume string) (process, bool) {
	const parent, started = 1, 19                      // counted from the field after the name, which may hold spaces
	stat, _ := os.ReadFile(filepath.Join(dir, "stat")) // the process may have ended
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	info, err := os.Stat(dir)
	if err != nil || len(fields) <= started || fields[parent] != "0" {
		return process{}, false
	}
	mounts, _ := os.ReadFile(filepath.Join(dir, "mounts"))
	ticks, err := strconv.ParseUint(fields[started], 10, 64)
	return process{User: int(info.Sys().(*syscall.Stat_t).Uid), Started: ticks}, err == nil && bytes.Contains(mounts, []byte(" "+volume+" "))
}

// kill sends SIGKILL. In a graceful shutdown, the data grid could append its buffered writes to a write-ahead log in
// which a full disk has left a half-written record.
func (p process) kill() error { return syscall.Kill(p.PID, syscall.SIGKILL) }
