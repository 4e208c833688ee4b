package testproc

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// startWithDataGrid returns one node whose simulated cluster runs the deployment D.
func startWithDataGrid(t *testing.T) (*Cluster, *Sim) {
	t.Helper()
	dir := dataDir(t)
	kubeconfig, file := filepath.Join(dir, "kubeconfig"), filepath.Join(dir, "shop.yml")
	edge := NewSim(t, "edge", model.ProtocolGRPC, "--as", "field", "--second", "5ms", "--state-dir=", "--kubeconfig", kubeconfig)
	edge.Kubeconfig = kubeconfig
	c := NewClusterWithSims(t, 1, []*Sim{edge})
	mustWrite(t, file, `{name: shop, classes: [{key: C}], deployments: [{key: D, class_key: C, target_envs: [edge]}]}`)
	if code, out := oprcPM(t, "apply", "-f", file, "--wait=1m", "--server="+c.Nodes[0].URL("")); code != 0 {
		t.Fatalf("exit code %d: %s", code, out)
	}
	return c, edge
}

// startObjects starts a subcommand of objects for the deployment D.
func startObjects(t *testing.T, c *Cluster, verb, file string) *Process {
	t.Helper()
	return Start(t, verb, dataDir(t), "objects", verb, "D", "-f", file, "--server="+c.Nodes[0].URL(""))
}

// writeExport writes an export of D with n objects of about 250 bytes, and returns its path.
func writeExport(t *testing.T, n int) string {
	t.Helper()
	file, err := os.Create(filepath.Join(dataDir(t), "in.jsonl"))
	noError(t, err)
	w := bufio.NewWriter(file)
	_, _ = fmt.Fprintln(w, `{"oprc_pm_export":1,"deployment":"D","collections":["shop.C"]}`)
	for i := range n {
		_, _ = fmt.Fprintf(w, `{"id":"user:%07d","entries":{"count":%d,"name":"%0170d"},"base64":{"raw":"AP8b"}}`+"\n", i, i, i)
	}
	_, _ = fmt.Fprintf(w, `{"count":%d}`+"\n", n)
	noError(t, errors.Join(w.Flush(), file.Close()))
	return file.Name()
}

// Fault: in the middle of an export, the command gets SIGTERM, or the node is killed.
// Expected: the command fails, and leaves no file.
func TestAnExportThatIsEndedLeavesNoFile(t *testing.T) {
	t.Parallel()
	c, edge := startWithDataGrid(t)
	if code := startObjects(t, c, "import", writeExport(t, 600)).Wait(t, minWaitTimeout); code != 0 {
		t.Fatalf("exit code %d", code)
	}
	for _, want := range []int{130, 1} {
		noError(t, edge.SetFaults(`{"objects":{"method":"Get","after":500,"hold":true}}`))
		dir := dataDir(t)
		export := startObjects(t, c, "export", filepath.Join(dir, "out.jsonl"))
		waitFor(t, minWaitTimeout, "a part of the export is written", func() error {
			parts, _ := filepath.Glob(filepath.Join(dir, "*"))
			if part, _ := os.ReadFile(strings.Join(parts, "")); !bytes.Contains(part, []byte(`"id"`)) {
				return fmt.Errorf("%v has no object", parts)
			}
			return nil
		})
		if want == 1 {
			c.Nodes[0].Kill()
		} else {
			export.Signal(t, syscall.SIGTERM)
		}
		code := export.Wait(t, minWaitTimeout)
		if left, err := os.ReadDir(dir); code != want || len(left) > 0 || err != nil {
			t.Errorf("got exit code %d and %v, %v, want %d and no file", code, left, err, want)
		}
	}
}

// TestObjectsOnATerminal checks that work shows progress, and that values cannot command the terminal.
//
// Fault: the progress of an export into a pipe ran into the lines that the pipe's reader printed.
// Expected: that export shows only its result.
func TestObjectsOnATerminal(t *testing.T) {
	t.Parallel()
	c, _ := startWithDataGrid(t)
	file := filepath.Join(dataDir(t), "in.jsonl")
	// JSON needs no escape for U+009B, which is ESC [ to a terminal.
	mustWrite(t, file, `{"id":"c1","entries":{"k`+"\u009b"+`":"`+"\u009b"+`2J"}}`)
	for _, step := range []struct{ command, want string }{
		{"import D -f " + file, "\rchecking the objects, "},
		{"export D -f " + file, "\r0 objects exported, "},
		{"export D", `{"k\u009b":"\u009b2J"}`},
		{"export D |", "1 object exported ("},
		{"get D c1", "\n" + `    "k\u009b": "\u009b2J"`},
	} {
		ours, theirs := openTerminal(t)
		command, piped := strings.CutSuffix(step.command, "|")
		cmd := exec.CommandContext(t.Context(), Binary(t), strings.Fields("objects "+command)...)
		cmd.Stdout, cmd.Stderr, cmd.Env = theirs, theirs, []string{"TERM=xterm", "OPRC_SERVER=" + c.Nodes[0].URL("")}
		if piped {
			cmd.Stdout = io.Discard
		}
		noError(t, errors.Join(cmd.Start(), theirs.Close()))
		shown, _ := io.ReadAll(ours) // a terminal ends with an error
		if err := cmd.Wait(); err != nil || !bytes.Contains(shown, []byte(step.want)) || bytes.ContainsRune(shown, '\u009b') || piped && bytes.ContainsRune(shown, '\x1b') {
			t.Errorf("%s: got %q, %v, want %q", step.command, shown, err, step.want)
		}
	}
}

// TestObjectsAtScale imports and exports a number of objects, and ten times as many. With
// OPRC_TEST_FULL_SCALE=1 (make bench-objects) these are 10,000 and 100,000, and the larger number may
// take 12 times as long and 1.5 times the memory.
func TestObjectsAtScale(t *testing.T) {
	few, rounds, full := 100, 1, os.Getenv("OPRC_TEST_FULL_SCALE") == "1"
	if full {
		few, rounds = 10_000, 3
	} else {
		t.Parallel()
	}
	// The sizes take turns, so that other work on the machine slows both.
	var runs [2][2][]objectFigures // by verb and size
	for range rounds {
		for size, n := range []int{few, 10 * few} {
			imported, exported := measureObjects(t, n)
			runs[0][size], runs[1][size] = append(runs[0][size], imported), append(runs[1][size], exported)
		}
	}
	for i, verb := range []string{"import", "export"} {
		for j, figure := range []struct {
			name  string
			limit float64
		}{{"seconds", 12}, {"MiB of the node", 1.5}, {"MiB of the command", 1.5}} {
			small, large := median(runs[i][0], j), median(runs[i][1], j)
			t.Logf("%s, %-18s %6.2f for %d objects, %6.2f for %d: %5.2f times", verb, figure.name, small, few, large, 10*few, large/small)
			if full && large > figure.limit*small {
				t.Errorf("%s, %s: want at most %g times", verb, figure.name, figure.limit)
			}
		}
	}
}

// objectFigures are the seconds of a command, and the peak memory in MiB of the node and of the command.
type objectFigures [3]float64

func median(runs []objectFigures, figure int) float64 {
	var values []float64
	for _, run := range runs {
		values = append(values, run[figure])
	}
	slices.Sort(values)
	return values[len(values)/2]
}

// measureObjects imports n objects into an empty data grid and exports them, each through a node that
// has just started.
func measureObjects(t *testing.T, n int) (imported, exported objectFigures) {
	t.Helper()
	c, edge := startWithDataGrid(t)
	defer edge.Kill()
	measure := func(verb, file string) objectFigures {
		begun, command, peak := time.Now(), startObjects(t, c, verb, file), 0.0
		// The figure ends with the process, and the one in its usage includes the memory of this test.
		ticker := time.NewTicker(5 * time.Millisecond)
		defer ticker.Stop()
		for running := true; running; {
			peak = max(peak, float64(peakSoFar(command)))
			select {
			case <-ticker.C:
			case <-command.Done():
				running = false
			}
		}
		took := time.Since(begun)
		if command.err != nil {
			t.Fatalf("%s: %v", verb, command.err)
		}
		return objectFigures{took.Seconds(), float64(peakMemory(t, c.Nodes[0].Process)) / (1 << 20), peak / (1 << 20)}
	}
	in, out := writeExport(t, n), filepath.Join(dataDir(t), "out.jsonl")
	imported = measure("import", in)
	c.Start(t, 0)
	c.WaitReady(t, 0, minWaitTimeout)
	exported = measure("export", out)
	want, err := os.ReadFile(in)
	noError(t, err)
	if got, err := os.ReadFile(out); err != nil || !bytes.Equal(got, want) {
		t.Errorf("the export of %d objects differs from what was imported: %v", n, err)
	}
	return imported, exported
}
