package diagnosis

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
)

// procFiles lists the Linux files that describe the state of a process and its machine. None of them
// contains the environment or the command line.
var procFiles = []string{
	"/proc/version", "/proc/uptime", "/proc/loadavg", "/proc/meminfo",
	"/proc/pressure/cpu", "/proc/pressure/memory", "/proc/pressure/io",
	"/proc/self/status", "/proc/self/limits", "/proc/self/io",
}

// These are the files to report for a version 2 control group, and for each controller of version 1.
var (
	cgroupV2Files = []string{
		"cpu.max", "cpu.stat", "cpu.pressure", "memory.max", "memory.high", "memory.current", "memory.peak", "memory.swap.current",
		"memory.events", "memory.stat", "memory.pressure", "io.max", "io.stat", "io.pressure", "pids.max", "pids.current",
	}
	cgroupV1Files = map[string][]string{
		"memory": {"memory.limit_in_bytes", "memory.usage_in_bytes", "memory.max_usage_in_bytes", "memory.failcnt"},
		"cpu":    {"cpu.cfs_quota_us", "cpu.cfs_period_us", "cpu.stat"},
		"pids":   {"pids.max", "pids.current"},
	}
)

const groupRoot = "/sys/fs/cgroup"

// WriteMachineInfo writes the state of the process, its control group and its machine. Anything that the
// system does not provide is omitted.
func WriteMachineInfo(_ context.Context, w io.Writer) error {
	_, _ = fmt.Fprintf(w, "system %s/%s\nprocessors %d, used %d\ngoroutines %d\nmemory limit of the runtime %d\n",
		runtime.GOOS, runtime.GOARCH, runtime.NumCPU(), runtime.GOMAXPROCS(0), runtime.NumGoroutine(), debug.SetMemoryLimit(-1))
	for _, name := range append(procFiles, groupFiles()...) {
		content, err := os.ReadFile(filepath.Clean(name))
		if err != nil {
			continue
		}
		if _, err := fmt.Fprintf(w, "\n== %s\n%s", name, content); err != nil {
			return err
		}
	}
	return nil
}

// groupFiles returns the files of this process's control groups. In a container they are at the
// root, regardless of the path that is reported to the process.
func groupFiles() []string {
	membership, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return nil
	}
	var files []string
	add := func(folder string, names []string) {
		for _, name := range names {
			files = append(files, path.Join(folder, name))
		}
	}
	for line := range strings.Lines(string(membership)) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, place, _ := strings.Cut(rest, ":")
		if controllers == "" {
			add(path.Join(groupRoot, place), cgroupV2Files)
			if place != "/" {
				add(groupRoot, cgroupV2Files)
			}
		}
		for controller := range strings.SplitSeq(controllers, ",") {
			add(path.Join(groupRoot, controller, place), cgroupV1Files[controller])
		}
	}
	return files
}

// FileListing returns a function that lists the files in a directory, with sizes and times, but without their content.
func FileListing(dir string) func(context.Context, io.Writer) error {
	return func(ctx context.Context, w io.Writer) error {
		return filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error {
			if err == nil {
				err = ctx.Err()
			}
			var info fs.FileInfo
			if err == nil {
				info, err = entry.Info()
			}
			if errors.Is(err, fs.ErrNotExist) && name != dir {
				return nil // deleted during the listing
			}
			if err != nil {
				return err
			}
			short, _ := filepath.Rel(dir, name)
			_, err = fmt.Fprintf(w, "%s %12d %s %s\n", info.Mode(), info.Size(), info.ModTime().UTC().Format("2006-01-02T15:04:05Z"), short)
			return err
		})
	}
}
