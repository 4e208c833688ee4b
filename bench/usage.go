package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"
)

// Process is a process whose resource usage is measured.
type Process struct {
	Name string
	// PID is the process ID on this host. 0 means that it runs elsewhere, so only its metrics are
	// available.
	PID int
	// MetricsAddr (HOST:PORT) is where it serves /metrics, or empty if it does not.
	MetricsAddr string
}

// ProcessUsage is what a process used in one turn.
type ProcessUsage struct {
	Name string `json:"name"`
	// CPUSeconds is user and system time, with a resolution of 10 ms.
	CPUSeconds float64 `json:"cpu_seconds"`
	// Memory at the end of the turn, in bytes: all resident memory, and the process's own part of
	// it (without mapped files).
	ResidentBytes  uint64 `json:"resident_bytes"`
	AnonymousBytes uint64 `json:"anonymous_bytes"`
}

// usageSample holds the usage counters at one moment.
type usageSample struct {
	processes []processSample
	// self is the processor time of this process.
	self time.Duration
}

type processSample struct {
	name  string
	cpu   time.Duration
	rss   uint64
	anon  uint64
	known bool
	// mallocs is how many objects the process had allocated at the time asked, or 0 if unknown.
	mallocs uint64
	asked   time.Time
}

// sampleUsage reads the usage of the given processes and of this one. It omits a process whose
// usage cannot be read, because it has exited or the system is not Linux.
func sampleUsage(processes []Process) usageSample {
	sample := usageSample{self: SelfCPU()}
	for _, p := range processes {
		s := processSample{name: p.Name}
		var cpuErr, memErr error
		s.cpu, cpuErr = readCPU(p.PID)
		s.rss, s.anon, memErr = readMemory(p.PID)
		s.known = cpuErr == nil && memErr == nil
		sample.processes = append(sample.processes, s)
	}
	return sample
}

// since returns the usage between two samples of the same processes.
func (s usageSample) since(before usageSample) []ProcessUsage {
	var usages []ProcessUsage
	for i, now := range s.processes {
		if i >= len(before.processes) || !now.known || !before.processes[i].known {
			continue
		}
		usages = append(usages, ProcessUsage{
			Name:           now.name,
			CPUSeconds:     (now.cpu - before.processes[i].cpu).Seconds(),
			ResidentBytes:  now.rss,
			AnonymousBytes: now.anon,
		})
	}
	return usages
}

// cpuOf returns the processor seconds of all processes together, and those of the busiest.
func cpuOf(usages []ProcessUsage) (all, most float64) {
	for _, u := range usages {
		all, most = all+u.CPUSeconds, max(most, u.CPUSeconds)
	}
	return all, most
}

// CPUSeconds returns the processor time that the processes used while fn ran: that of all together,
// and that of the busiest.
func CPUSeconds(processes []Process, fn func() error) (all, most float64, err error) {
	before := sampleUsage(processes)
	err = fn()
	all, most = cpuOf(sampleUsage(processes).since(before))
	return all, most, err
}

// PeakMemory returns the most anonymous memory that one of the processes had while fn ran, in MiB.
// It samples, because the kernel's own peak includes mapped files.
func PeakMemory(ctx context.Context, processes []Process, fn func() error) (peak float64, err error) {
	err = Alongside(ctx, func(running context.Context) error {
		for more := true; more; {
			more = Pause(running, 50*time.Millisecond) == nil
			for _, p := range sampleUsage(processes).processes {
				peak = max(peak, float64(p.anon)/(1<<20))
			}
		}
		return nil
	}, fn)
	return peak, err
}

// clockTick is the unit of the times in /proc/PID/stat, the same on every
// architecture that Go runs on.
const clockTick = 10 * time.Millisecond

// readCPU returns the processor time of a process.
func readCPU(pid int) (time.Duration, error) {
	data, err := os.ReadFile(procFile(pid, "stat"))
	if err != nil {
		return 0, fmt.Errorf("read processor time: %w", err)
	}
	return parseStat(data)
}

// parseStat reads utime and stime, the 14th and 15th field.
func parseStat(data []byte) (time.Duration, error) {
	const utime, stime = 11, 12
	ticks, err := sumTicks(data, utime, stime)
	return time.Duration(ticks) * clockTick, err
}

// sumTicks sums the fields first to last of /proc/PID/stat, inclusive. Fields are counted from 0
// after the program name, which is in parentheses and may contain anything.
func sumTicks(data []byte, first, last int) (sum uint64, err error) {
	fields := bytes.Fields(data[bytes.LastIndexByte(data, ')')+1:])
	if len(fields) <= last {
		return 0, errors.New("read processor time: too few fields")
	}
	for _, field := range fields[first : last+1] {
		ticks, err := strconv.ParseUint(string(field), 10, 64)
		if err != nil {
			return 0, fmt.Errorf("read processor time: %w", err)
		}
		sum += ticks
	}
	return sum, nil
}

// readMemory returns a process's resident memory and its anonymous part, in bytes.
func readMemory(pid int) (resident, anonymous uint64, err error) {
	data, err := os.ReadFile(procFile(pid, "status"))
	if err != nil {
		return 0, 0, fmt.Errorf("read memory: %w", err)
	}
	return parseStatus(data)
}

func parseStatus(data []byte) (resident, anonymous uint64, err error) {
	resident, err = statusBytes(data, "VmRSS:")
	if err != nil {
		return 0, 0, err
	}
	anonymous, err = statusBytes(data, "RssAnon:")
	return resident, anonymous, err
}

func statusBytes(data []byte, name string) (uint64, error) {
	_, rest, found := bytes.Cut(data, []byte("\n"+name))
	line, _, _ := bytes.Cut(rest, []byte("\n"))
	fields := bytes.Fields(line)
	if !found || len(fields) != 2 || string(fields[1]) != "kB" {
		return 0, fmt.Errorf("read memory: no %s", name)
	}
	n, err := strconv.ParseUint(string(fields[0]), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("read memory: %w", err)
	}
	return n << 10, nil
}

func procFile(pid int, name string) string {
	return "/proc/" + strconv.Itoa(pid) + "/" + name
}
