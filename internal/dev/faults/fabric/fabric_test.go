//go:build linux

package fabric_test

import (
	"errors"
	"flag"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/dev/faults/fabric"
)

var isolated = flag.Bool("isolated", false, "the tests run in namespaces of their own")

// TestMain runs the tests where they may make hosts.
func TestMain(m *testing.M) {
	flag.Parse()
	if *isolated {
		os.Exit(m.Run())
	}
	code, err := fabric.Isolate(append(os.Args[1:], "-isolated")...)
	if err != nil {
		_, _ = io.WriteString(os.Stderr, err.Error()+"\n")
		code = 1
	}
	os.Exit(code)
}

// TestFabric has a network with two hosts: what one sends arrives, fares as the links
// say, and can go one way only.
func TestFabric(t *testing.T) {
	f, err := fabric.New()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := f.Close(); err != nil {
			t.Error(err)
		}
	})
	hosts := map[string]*fabric.Host{}
	for _, name := range []string{"a", "b"} {
		if hosts[name], err = f.Add(name); err != nil {
			t.Fatal(err)
		}
	}
	a, b := hosts["a"], hosts["b"]
	address := echo(t, b)

	askFrom := func(h *fabric.Host) error { return h.Do(func() error { return ask(address, time.Minute) }) }
	if err := askFrom(a); err != nil {
		t.Errorf("a to b: %v", err)
	}
	f.SetLink(b, a, fabric.Link{Cut: true})
	if err := a.Do(func() error { return ask(address, time.Second) }); !isTimeout(err) {
		t.Errorf("a to b while answers are lost: got %v, want a timeout", err)
	}
	if err := ask(address, time.Minute); err != nil {
		t.Errorf("here to b meanwhile: %v", err)
	}
	if f.Dropped() == 0 {
		t.Error("no packet was dropped")
	}
	f.SetLink(b, a, fabric.Link{Delay: 50 * time.Millisecond})
	begun := time.Now()
	if err := askFrom(a); err != nil {
		t.Errorf("a to b with a delay: %v", err)
	}
	// One answer to the greeting, one to the question.
	if took := time.Since(begun); took < 100*time.Millisecond {
		t.Errorf("it took %v, want twice the delay of 50ms", took)
	}
	f.Heal()
	if err := askFrom(a); err != nil {
		t.Errorf("a to b after the end of it: %v", err)
	}

	own := filepath.Join(t.TempDir(), "own")
	if err := os.WriteFile(own, []byte("of a"), 0o600); err != nil {
		t.Fatal(err)
	}
	const path = "/proc/sys/kernel/random/boot_id"
	if err := a.BindMount(path, own); err != nil {
		t.Fatal(err)
	}
	for host, want := range map[*fabric.Host]bool{a: true, b: false} {
		cmd := exec.Command("cat", path)
		var out strings.Builder
		cmd.Stdout = &out
		if err := host.Start(cmd); err != nil {
			t.Fatal(err)
		}
		if err := cmd.Wait(); err != nil || (out.String() == "of a") != want {
			t.Errorf("%s reads %q, %v", host.Name, out.String(), err)
		}
	}
}

// echo starts a server in a host that sends back what it gets.
func echo(t *testing.T, h *fabric.Host) string {
	t.Helper()
	var l net.Listener
	err := h.Do(func() (err error) {
		l, err = net.Listen("tcp", netip.AddrPortFrom(h.Addr, 0).String())
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				_, _ = io.Copy(conn, conn)
				_ = conn.Close()
			}()
		}
	}()
	return l.Addr().String()
}

func ask(address string, within time.Duration) error {
	conn, err := net.DialTimeout("tcp", address, within)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	if err := conn.SetDeadline(time.Now().Add(within)); err != nil {
		return err
	}
	if _, err := io.WriteString(conn, "hello"); err != nil {
		return err
	}
	got := make([]byte, 5)
	if _, err := io.ReadFull(conn, got); err != nil {
		return err
	}
	if string(got) != "hello" {
		return errors.New("another answer: " + string(got))
	}
	return nil
}

func isTimeout(err error) bool {
	var timeout net.Error
	return errors.As(err, &timeout) && timeout.Timeout()
}
