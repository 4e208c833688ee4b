package testproc

import (
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
	"unsafe"
)

// TestTerminalCloses: a node whose terminal is gone stops in good order.
func TestTerminalCloses(t *testing.T) {
	t.Parallel()
	c := notStarted(t, 1)
	n := c.Nodes[0]
	// Under nohup, which processes that are started inherit, a lost terminal ends nothing.
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	defer signal.Stop(hangups)
	ours, theirs := openTerminal(t)
	log, err := os.Create(filepath.Join(c.dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	startWith(t, c, log, func(cmd *exec.Cmd) {
		cmd.Stdin, cmd.Stdout, cmd.Stderr = theirs, theirs, log
		cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	})
	if err := theirs.Close(); err != nil {
		t.Fatal(err)
	}
	c.WaitReady(t, 0, 30*time.Second)
	if err := ours.Close(); err != nil { // its terminal is gone with that
		t.Fatal(err)
	}
	if code := n.Wait(t, 20*time.Second); code != 0 {
		t.Errorf("exit code %d", code)
	}
	text, err := os.ReadFile(log.Name())
	if err != nil || !strings.Contains(string(text), "the terminal was closed") || !strings.Contains(string(text), "msg=stopped") {
		t.Errorf("%v, the log says\n%s", err, text)
	}
}

// openTerminal gives both ends of a new one.
func openTerminal(t *testing.T) (ours, theirs *os.File) {
	t.Helper()
	ours, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ours.Close() })
	var number, locked int32
	for request, value := range map[uintptr]*int32{syscall.TIOCSPTLCK: &locked, syscall.TIOCGPTN: &number} {
		if _, _, errno := syscall.Syscall(syscall.SYS_IOCTL, ours.Fd(), request, uintptr(unsafe.Pointer(value))); errno != 0 {
			t.Fatal(errno)
		}
	}
	theirs, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	return ours, theirs
}
