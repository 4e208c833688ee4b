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
	// Started counts the clock ticks from the machine's start, so it tells two processes with one PID apart.
	Started uint64
}

// findGrid returns the data grid among the processes of a pod, which proc lists. The container runtime starts it from
// outside the pod, so it has no parent there. The same holds for the guard, for other containers, which don't mount
// the volume, and for the commands of kubectl exec, which start later. Without capabilities, we can't read more.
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

// readProcess also reports whether the process has no parent, and mounts the volume. See proc_pid_stat(5).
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

// kill gives the process no chance to append what it has buffered to a torn journal.
func (p process) kill() error { return syscall.Kill(p.PID, syscall.SIGKILL) }
