package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

// slowest is how many tests the report names as the slowest.
const slowest = 10

// repeated is how many log lines of each failed test are printed again in the final summary. They are the last lines
// that the test itself has logged. The full log is long, and a CI system may keep only its end.
const repeated = 3

var ownLine = regexp.MustCompile(`(?m)^ +\w+_test\.go:\d+: .*\n`)

// crashLines is how many lines from the start of a panic are printed at the end of the summary. A crash fails hundreds
// of tests at once, so its cause is hard to find otherwise.
const crashLines = 20

var crashStart = regexp.MustCompile(`^(panic|fatal error): `)

// quietLimit is how long the report may print nothing before it prints a progress line that says what is running.
const quietLimit = 20 * time.Second

// A testEvent is one line of go test -json (go doc test2json).
type testEvent struct {
	Action  string
	Package string
	// ImportPath is set instead of Package for the events of a build.
	ImportPath string
	Test       string
	Elapsed    float64 // seconds
	Output     string
}

// A testReport collects the events of one run of go test. Tests and subtests count alike.
type testReport struct {
	// mu guards all fields while events are read.
	mu  sync.Mutex
	out io.Writer
	// quiet fires when no line was printed for quietLimit.
	quiet *time.Timer
	// output holds the output of each test. A package's own output is stored under an empty test name. A test's output
	// is dropped as soon as the test passes.
	output  map[testID]*strings.Builder
	running map[testID]bool
	// paused marks the parallel tests that are waiting for their turn. unrun counts, by package,
	// those that never ran because the package died.
	paused  map[testID]bool
	unrun   map[string]int
	builds  map[string]*strings.Builder
	passed  []testResult
	failed  []testID
	skipped []testID
	// lastLines holds the last lines that each failed test has logged from a _test.go file. That leaves out the logs of
	// any servers that the test started.
	lastLines map[testID][]string
	// crashes holds, by package, the first lines of a panic or of a fatal error of the runtime.
	crashes map[string][]string
}

type testID struct{ pkg, name string }

func (id testID) String() string {
	if id.name == "" {
		return id.pkg
	}
	return id.pkg + " " + id.name
}

type testResult struct {
	id      testID
	elapsed time.Duration
}

// reportTests turns the events of r into a report on out: one line per package, the full output of each failure, and
// the slowest tests. The line "N passed, N failed" goes to totals, so that the CI script can print it last. Skipped or
// unfinished tests, and packages that did not build, count as failed. Running no tests at all is also an error.
func reportTests(r io.Reader, out, totals io.Writer) error {
	rep := &testReport{
		out:       out,
		output:    map[testID]*strings.Builder{},
		running:   map[testID]bool{},
		paused:    map[testID]bool{},
		unrun:     map[string]int{},
		builds:    map[string]*strings.Builder{},
		lastLines: map[testID][]string{},
		crashes:   map[string][]string{},
	}
	rep.mu.Lock()
	rep.quiet = time.AfterFunc(quietLimit, rep.showProgress)
	rep.mu.Unlock()
	defer rep.quiet.Stop()
	lines := bufio.NewReader(r)
	for {
		line, err := lines.ReadString('\n')
		if line != "" {
			rep.line(line)
		}
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return fmt.Errorf("read test events: %w", err)
		}
	}
	rep.finish()
	failed := len(rep.failed) + len(rep.skipped)
	for _, n := range rep.unrun {
		failed += n
	}
	if _, err := fmt.Fprintf(totals, "%d passed, %d failed\n", len(rep.passed), failed); err != nil {
		return fmt.Errorf("write totals: %w", err)
	}
	switch {
	case failed > 0:
		return fmt.Errorf("%d tests failed, %d of them because a skipped test is a failure here", failed, len(rep.skipped))
	case len(rep.passed) == 0:
		return errors.New("no test ran")
	default:
		return nil
	}
}

// showProgress says how far the run is, so that a slow compiler or a long test does not look like a hang.
func (rep *testReport) showProgress() {
	rep.mu.Lock()
	defer rep.mu.Unlock()
	doing := "compiling"
	if running := rep.runningIn(func(testID) bool { return true }); len(running) > 0 {
		doing = fmt.Sprintf("%d running, such as %s", len(running), running[0])
	}
	fmt.Fprintf(rep.out, "...   %d passed, %s\n", len(rep.passed), doing)
	rep.quiet.Reset(quietLimit)
}

// line processes one line of input. A line that is not an event (output of make, a message of the
// go command) is printed unchanged.
func (rep *testReport) line(text string) {
	rep.mu.Lock()
	defer rep.mu.Unlock()
	var ev testEvent
	if !strings.HasPrefix(text, "{") || json.Unmarshal([]byte(text), &ev) != nil || ev.Action == "" {
		fmt.Fprint(rep.out, text)
		return
	}
	id := testID{ev.Package, ev.Test}
	switch ev.Action {
	case "build-output":
		appendOutput(rep.builds, ev.ImportPath, ev.Output)
	case "run", "cont":
		rep.running[id] = true
		delete(rep.paused, id)
	case "pause":
		rep.paused[id] = true
		delete(rep.running, id)
	case "output":
		appendOutput(rep.output, id, ev.Output)
		if seen := rep.crashes[id.pkg]; len(seen) < crashLines && (seen != nil || crashStart.MatchString(ev.Output)) {
			rep.crashes[id.pkg] = append(seen, ev.Output)
		}
	case "pass", "fail", "skip":
		if ev.Test == "" {
			rep.endPackage(id, ev)
		} else {
			rep.endTest(id, ev)
		}
	}
}

func appendOutput[K comparable](to map[K]*strings.Builder, key K, text string) {
	b := to[key]
	if b == nil {
		b = &strings.Builder{}
		to[key] = b
	}
	b.WriteString(text)
}

func (rep *testReport) endTest(id testID, ev testEvent) {
	delete(rep.running, id)
	elapsed := time.Duration(ev.Elapsed * float64(time.Second))
	switch ev.Action {
	case "pass":
		rep.passed = append(rep.passed, testResult{id, elapsed})
		delete(rep.output, id)
	case "fail":
		rep.fail(id)
	case "skip":
		rep.skipped = append(rep.skipped, id)
		rep.show("SKIP", id)
	}
}

// endPackage finishes a package. Any of its tests that is still running died without a result, and
// counts as failed.
func (rep *testReport) endPackage(id testID, ev testEvent) {
	for _, test := range rep.runningIn(func(t testID) bool { return t.pkg == id.pkg }) {
		delete(rep.running, test)
		rep.fail(test)
	}
	rep.countUnrun(func(t testID) bool { return t.pkg == id.pkg })
	verdict := "ok  "
	switch {
	case ev.Action == "fail":
		verdict = "FAIL"
		// Failed tests have already been reported. If a package fails without a failed test, it did not build, or it
		// crashed outside its tests.
		if !rep.failedIn(id.pkg) {
			rep.fail(id)
		}
	case ev.Action == "skip":
		verdict = "none"
	}
	fmt.Fprintf(rep.out, "%s  %s  %.1fs\n", verdict, id.pkg, ev.Elapsed)
	rep.quiet.Reset(quietLimit)
	delete(rep.output, id)
}

func (rep *testReport) runningIn(selected func(testID) bool) []testID {
	var ids []testID
	for id := range rep.running {
		if selected(id) {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, func(a, b testID) int { return strings.Compare(a.String(), b.String()) })
	return ids
}

func (rep *testReport) failedIn(pkg string) bool {
	return slices.ContainsFunc(rep.failed, func(id testID) bool { return id.pkg == pkg })
}

func (rep *testReport) fail(id testID) {
	rep.failed = append(rep.failed, id)
	if b := rep.output[id]; b != nil {
		lines := ownLine.FindAllString(b.String(), -1)
		rep.lastLines[id] = lines[max(0, len(lines)-repeated):]
	}
	rep.show("FAIL", id)
}

// show prints a test's output, or the package's output if id is a package.
func (rep *testReport) show(verdict string, id testID) {
	fmt.Fprintf(rep.out, "--- %s %s\n", verdict, id)
	if b := rep.output[id]; b != nil {
		fmt.Fprint(rep.out, b.String())
		delete(rep.output, id)
	}
}

// countUnrun counts the paused parallel tests that never resumed. go test attributes a dying package's last output,
// such as the stacks after a timeout, to the test that printed last. That may be one of these tests, so their output is
// shown.
func (rep *testReport) countUnrun(selected func(testID) bool) {
	for test := range rep.paused {
		if !selected(test) {
			continue
		}
		delete(rep.paused, test)
		rep.unrun[test.pkg]++
		if b := rep.output[test]; b != nil {
			for line := range strings.Lines(b.String()) {
				if !strings.HasPrefix(line, "=== ") {
					fmt.Fprint(rep.out, line)
				}
			}
			delete(rep.output, test)
		}
	}
}

// finish completes the counts and prints the summary.
func (rep *testReport) finish() {
	rep.mu.Lock()
	defer rep.mu.Unlock()
	rep.quiet.Stop()
	all := func(testID) bool { return true }
	for _, test := range rep.runningIn(all) {
		rep.fail(test)
	}
	rep.countUnrun(all)
	for _, pkg := range slices.Sorted(maps.Keys(rep.builds)) {
		fmt.Fprintf(rep.out, "--- BUILD %s\n%s", pkg, rep.builds[pkg])
	}
	rep.printSlowest()
	for _, id := range rep.skipped {
		fmt.Fprintf(rep.out, "skipped: %s\n", id)
	}
	for _, pkg := range slices.Sorted(maps.Keys(rep.unrun)) {
		fmt.Fprintf(rep.out, "never ran: %d tests of %s\n", rep.unrun[pkg], pkg)
	}
	for _, id := range rep.failed {
		fmt.Fprintf(rep.out, "failed: %s\n%s", id, strings.Join(rep.lastLines[id], ""))
	}
	for _, pkg := range slices.Sorted(maps.Keys(rep.crashes)) {
		if rep.failedIn(pkg) {
			fmt.Fprintf(rep.out, "crashed: %s\n%s", pkg, strings.Join(rep.crashes[pkg], ""))
		}
	}
}

func (rep *testReport) printSlowest() {
	slices.SortStableFunc(rep.passed, func(a, b testResult) int { return int(b.elapsed - a.elapsed) })
	shown := min(slowest, len(rep.passed))
	if shown == 0 {
		return
	}
	fmt.Fprintln(rep.out, "slowest tests:")
	for _, r := range rep.passed[:shown] {
		fmt.Fprintf(rep.out, "  %7.2fs  %s\n", r.elapsed.Seconds(), r.id)
	}
}
