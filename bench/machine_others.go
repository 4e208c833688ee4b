package bench

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"
)

// machineSample holds the processor counters at one moment, in clock ticks.
type machineSample struct {
	// busy and all are totals over all processors. own is the part of busy used by this process and
	// its exited children.
	busy, all, own uint64
	known          bool
}

// sampleMachine reads the processor counters. They are available only on Linux.
func sampleMachine() machineSample {
	host, hostErr := os.ReadFile("/proc/stat")
	self, selfErr := os.ReadFile(procFile(os.Getpid(), "stat"))
	if errors.Join(hostErr, selfErr) != nil {
		return machineSample{}
	}
	busy, all, hostErr := parseHostStat(host)
	own, selfErr := parseOwnTicks(self)
	if errors.Join(hostErr, selfErr) != nil {
		return machineSample{}
	}
	return machineSample{busy: busy, all: all, own: own, known: true}
}

// parseHostStat parses the first line of /proc/stat: the total processor time spent in user code
// (with niced code counted separately), in the system, idle, waiting for disks, in interrupts, and
// stolen by other guests of the host.
func parseHostStat(data []byte) (busy, all uint64, err error) {
	line, _, _ := bytes.Cut(data, []byte("\n"))
	fields := bytes.Fields(line)
	const idle, iowait, steal = 4, 5, 8
	if len(fields) <= steal || string(fields[0]) != "cpu" {
		return 0, 0, errors.New("read processor time of the machine: no line cpu")
	}
	for i, field := range fields[1 : steal+1] {
		ticks, err := strconv.ParseUint(string(field), 10, 64)
		if err != nil {
			return 0, 0, fmt.Errorf("read processor time of the machine: %w", err)
		}
		all += ticks
		if i+1 != idle && i+1 != iowait {
			busy += ticks
		}
	}
	return busy, all, nil
}

// parseOwnTicks sums the ticks in /proc/PID/stat for a process and the children that it has waited
// for.
func parseOwnTicks(data []byte) (uint64, error) {
	const utime, cstime = 11, 14
	return sumTicks(data, utime, cstime)
}

// othersSince returns the fraction of all processors that other work has used since before, or nil
// if unknown. Other work is everything except this process and its children, which must have
// exited.
func (s machineSample) othersSince(before machineSample) *float64 {
	if !s.known || !before.known || s.all <= before.all {
		return nil
	}
	busy, own, all := float64(s.busy)-float64(before.busy), float64(s.own)-float64(before.own), float64(s.all-before.all)
	return new(max(busy-own, 0) / all)
}

// quietShare is the largest share of other work at which a machine still counts as quiet.
const quietShare = 0.05

// OthersText describes the share of other work, or returns "" for a quiet machine.
func OthersText(share *float64) string {
	if share == nil || *share <= quietShare {
		return ""
	}
	return fmt.Sprintf("other work took %.0f %% of the processors meanwhile", *share*100)
}

// OthersDuring calls fn and returns the share of other work while it ran.
func OthersDuring(fn func() error) (others *float64, took time.Duration, err error) {
	before, began := sampleMachine(), time.Now()
	err = fn()
	return sampleMachine().othersSince(before), time.Since(began), err
}
