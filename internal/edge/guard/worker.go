package guard

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
)

// lowestPriority is the nice value of the worker process.
const lowestPriority = 19

// When the pod is deleted, the guard waits up to gridEndTimeout for the data grid to stop. The worker then gets
// lastReadTimeout for the last read of changes. Together they are within the pod's grace period of 30 s.
const gridEndTimeout, lastReadTimeout = 10 * time.Second, 15 * time.Second

// worker manages the child process that serves the data grid's objects. Serving them in a separate process keeps that
// work from delaying this process's checks of the volume. It also frees the memory afterwards, because the child starts
// on demand, and exits when it is idle.
type worker struct {
	Config
	waiting sync.WaitGroup

	// mu guards addr, which is empty while no worker runs.
	mu   sync.Mutex
	addr string
}

// relay copies data between conn, which comes from a node of the control plane, and the worker process, until either
// side closes. If the worker has just exited, relay fails, and the node connects again.
func (w *worker) relay(ctx context.Context, conn net.Conn) {
	addr, err := w.start(ctx)
	var child net.Conn
	if err == nil {
		child, err = new(net.Dialer).DialContext(ctx, "tcp", addr)
	}
	if err != nil {
		w.Logger.Warn("cannot reach the process that serves objects", "err", err)
		return
	}
	var copying sync.WaitGroup
	for from, to := range map[net.Conn]net.Conn{conn: child, child: conn} {
		copying.Go(func() {
			defer to.Close()
			_, _ = io.Copy(to, from) // the protocol inside notices an early end
		})
	}
	copying.Wait()
}

// start starts the worker process unless it is running, and returns its address. The process is stopped when ctx ends.
func (w *worker) start(ctx context.Context) (string, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.addr != "" {
		return w.addr, nil
	}
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return "", err
	}
	defer func() { _ = listener.Close() }() // the worker has its own copy
	socket, err := listener.File()
	if err != nil {
		return "", err
	}
	defer func() { _ = socket.Close() }()
	child := exec.CommandContext(ctx, w.WorkerCommand[0], w.WorkerCommand[1:]...)
	child.Env, child.WaitDelay = w.WorkerEnviron, lastReadTimeout
	child.Cancel = func() error {
		if !awaitGridEnd(context.WithoutCancel(ctx), w.Dir) {
			return child.Process.Kill()
		}
		return child.Process.Signal(syscall.SIGTERM) // it means that the data grid has stopped; see RunWorker
	}
	child.Stdin, child.Stderr, child.SysProcAttr = socket, os.Stderr, &syscall.SysProcAttr{Setpgid: true}
	if err := child.Start(); err != nil {
		return "", err
	}
	// Give the worker the lowest CPU priority, and make it the OOM killer's first choice. Errors are ignored, because
	// the worker also works without these settings. The priority is set on the process group, because only that reaches
	// all threads.
	_ = syscall.Setpriority(syscall.PRIO_PGRP, child.Process.Pid, lowestPriority)
	_ = os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", child.Process.Pid), []byte("1000"), 0)
	w.addr = listener.Addr().String()
	w.waiting.Go(func() {
		if err := child.Wait(); err != nil && ctx.Err() == nil {
			w.Logger.Warn("the process that serves objects has failed", "err", err)
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		w.addr = ""
	})
	return w.addr, nil
}

// awaitGridEnd reports whether the data grid on a volume has stopped within gridEndTimeout.
func awaitGridEnd(ctx context.Context, volume string) bool {
	ctx, cancel := context.WithTimeout(ctx, gridEndTimeout)
	defer cancel()
	for findGrid("/proc", volume).PID != 0 {
		if !wait.For(ctx, 50*time.Millisecond) {
			return false
		}
	}
	return true
}
