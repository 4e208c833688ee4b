package aside

import (
	"bytes"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"syscall"
	"time"
)

// self returns the path of the running program, even after another release has replaced its file.
func self() string { return "/proc/self/exe" }

const (
	// niceness is the nice value of the process, so that the node's work has priority.
	niceness = 15
	// lookEvery is the interval at which its memory is checked.
	lookEvery = 50 * time.Millisecond
)

// inBackground runs a command to completion, and calls started once it is running. It uses a
// dedicated thread, for two reasons: priority is set per thread and inherited by its children, and
// the system kills the child when this thread exits, which it does with the node at the latest.
func inBackground(cmd *exec.Cmd, memory uint64, started func()) (err error) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	ended := make(chan error, 1)
	go func() {
		runtime.LockOSThread() // never unlocked, so the thread exits with the goroutine
		// If the priority cannot be lowered, run with the current one.
		_ = syscall.Setpriority(syscall.PRIO_PROCESS, 0, niceness)
		if err := cmd.Start(); err != nil {
			ended <- err
			return
		}
		// If memory runs out anyway, the system should kill this process and not the node. The
		// system may not allow this setting.
		_ = os.WriteFile("/proc/"+strconv.Itoa(cmd.Process.Pid)+"/oom_score_adj", []byte("1000"), 0)
		started()
		exceeded := make(chan bool)
		done := make(chan struct{})
		go func() { exceeded <- watch(cmd.Process, memory, done) }()
		err := cmd.Wait()
		close(done)
		if <-exceeded {
			err = ErrMemory
		}
		ended <- err
	}()
	return <-ended
}

// watch kills the process if it exceeds its memory limit, and reports whether it did.
func watch(p *os.Process, memory uint64, done <-chan struct{}) bool {
	ticker := time.NewTicker(lookEvery)
	defer ticker.Stop()
	for {
		select {
		case <-done:
			return false
		case <-ticker.C:
		}
		if residentOf(p.Pid) > memory {
			return p.Kill() == nil
		}
	}
}

// residentOf returns the resident memory of a process, or 0 if it has exited.
func residentOf(pid int) uint64 {
	text, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/statm")
	fields := bytes.Fields(text)
	if err != nil || len(fields) < 2 {
		return 0
	}
	pages, err := strconv.ParseUint(string(fields[1]), 10, 64)
	if err != nil {
		return 0
	}
	return pages * uint64(os.Getpagesize())
}
