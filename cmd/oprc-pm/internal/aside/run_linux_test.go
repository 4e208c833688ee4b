package aside

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestMain is also the program that is run.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && !strings.HasPrefix(os.Args[1], "-") {
		os.Exit(play(os.Args[1:]))
	}
	os.Exit(m.Run())
}

func play(args []string) int {
	switch args[0] {
	case "tell":
		file, err := os.ReadFile(args[1])
		in, err2 := io.ReadAll(os.Stdin)
		nice, err3 := syscall.Getpriority(syscall.PRIO_PROCESS, 0)
		// The system call returns 20 minus the nice value.
		fmt.Printf("%d bytes, %q, nice %d, %d variables %v", len(file), in, 20-nice, len(os.Environ()), errors.Join(err, err2, err3))
		return 7
	case "hold":
		held := [][]byte{}
		for range 64 {
			block := make([]byte, 64<<20)
			for i := 0; i < len(block); i += 4096 {
				block[i] = 1
			}
			held = append(held, block)
		}
		fmt.Print(len(held))
		return 0
	default: // wait
		fmt.Fprintln(os.Stderr, os.Getpid())
		_, _ = os.ReadFile(args[1])
		return 0
	}
}

func TestRun(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", 1<<20)
	result, err := Run(t.Context(), Job{
		Args: []string{"tell", File(0)}, Stdin: []byte("in"), Memory: 256 << 20,
		Files: []func(io.Writer) error{func(w io.Writer) error {
			_, err := io.WriteString(w, long)
			return err
		}},
	})
	if want := `1048576 bytes, "in", nice 15, 3 variables <nil>`; err != nil || result.Code != 7 || string(result.Stdout) != want {
		t.Errorf("got %d %q %v, want %q; it says %s", result.Code, result.Stdout, err, want, result.Stderr)
	}
}

// A process that uses too much memory dies without affecting its parent.
func TestMemoryIsBounded(t *testing.T) {
	t.Parallel()
	if result, err := Run(t.Context(), Job{Args: []string{"hold"}, Memory: 128 << 20}); !errors.Is(err, ErrMemory) {
		t.Errorf("got %d %q, %v", result.Code, result.Stdout, err)
	}
}

// Canceling the context ends the process, and the caller does not wait for it.
func TestEndsWithItsContext(t *testing.T) {
	t.Parallel()
	stop := errors.New("enough")
	ctx, cancel := context.WithCancelCause(t.Context())
	begun := make(chan struct{})
	_, err := Run(ctx, Job{Args: []string{"wait", File(0)}, Memory: 128 << 20, Files: []func(io.Writer) error{func(w io.Writer) error {
		close(begun)
		cancel(stop)
		// Until nobody reads any more.
		for {
			if _, err := w.Write(make([]byte, 1<<16)); err != nil {
				return err
			}
		}
	}}})
	<-begun
	if !errors.Is(err, stop) {
		t.Errorf("got %v, want %v", err, stop)
	}
	for deadline := time.Now().Add(time.Minute); children(t) > 0; {
		if time.Now().After(deadline) {
			t.Fatal("a process is left")
		}
	}
}

// children counts those of this process that wait on a pipe.
func children(t *testing.T) int {
	t.Helper()
	entries, err := os.ReadDir("/proc")
	if err != nil {
		t.Fatal(err)
	}
	count := 0
	for _, entry := range entries {
		if _, err := strconv.Atoi(entry.Name()); err != nil {
			continue
		}
		line, err := os.ReadFile("/proc/" + entry.Name() + "/cmdline")
		status, err2 := os.ReadFile("/proc/" + entry.Name() + "/stat")
		if err != nil || err2 != nil || !strings.Contains(string(line), "\x00wait\x00/dev/fd/") {
			continue // it has ended
		}
		_, rest, _ := strings.Cut(string(status), ") ")
		if fields := strings.Fields(rest); len(fields) > 1 && fields[1] == strconv.Itoa(os.Getpid()) {
			count++
		}
	}
	return count
}
