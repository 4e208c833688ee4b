package main

import (
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
	"testing"
	"unsafe"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// onTerminal is run on a terminal, where the answer is typed ahead. So nothing waits for the terminal.
func (s *shops) onTerminal(code int, line, answer string) string {
	s.Helper()
	ours, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	check(s.T, err)
	defer ours.Close()
	var number, locked int32
	for request, value := range map[uintptr]*int32{syscall.TIOCSPTLCK: &locked, syscall.TIOCGPTN: &number} {
		if _, _, errno := syscall.Syscall(syscall.SYS_IOCTL, ours.Fd(), request, uintptr(unsafe.Pointer(value))); errno != 0 {
			s.Fatal(errno)
		}
	}
	theirs, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|syscall.O_NOCTTY, 0)
	check(s.T, err)
	_, err = fmt.Fprintln(ours, answer)
	check(s.T, err)
	var out strings.Builder
	got := runFor(s.T, strings.Fields(line), theirs, &out, theirs, []string{"OPRC_SERVER=" + s.server})
	check(s.T, theirs.Close())
	said, _ := io.ReadAll(ours) // a closed terminal ends with an error
	return result{code: got, out: string(said) + out.String()}.want(s.T, code).out
}

func TestADeletionAtSeveralSitesAsks(t *testing.T) { inBubble(t, testADeletionAtSeveralSitesAsks) }

func testADeletionAtSeveralSitesAsks(t *testing.T) {
	s, _ := startTills(t, 2)
	s.publish(cli.ExitOK, "prices", priceList(1, 1))
	for _, what := range []string{"deployment till", "package shops --cascade", "-f " + tempFile(t, "till.yml", tillFile)} {
		contains(t, s.onTerminal(cli.ExitUsage, "delete "+what, "no"), "would stop at 2 sites", "publication prices would end", "nothing was deleted")
	}
	for flag, answer := range map[string]string{"": "yes", "--yes": "no"} {
		contains(t, s.onTerminal(cli.ExitOK, "delete deployment till --wait "+flag, answer), "deployment/till deleted")
		s.release(cli.ExitOK, "1", "")
	}
	s.run(cli.ExitOK, "delete deployment till")
}

func TestARestartOfFrozenSitesAsks(t *testing.T) { inBubble(t, testARestartOfFrozenSitesAsks) }

func testARestartOfFrozenSitesAsks(t *testing.T) {
	s := startShops(t)
	s.run(cli.ExitOK, "clusters window never --cluster a")
	contains(t, s.onTerminal(cli.ExitUsage, "rollout restart till --all-clusters", "no"), "frozen cluster: a", "was not restarted")
	s.onTerminal(cli.ExitOK, "rollout restart till --all-clusters --yes", "no")
	s.onTerminal(cli.ExitOK, "rollout restart till --cluster b,c", "no")
}
