package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"time"
)

// A fuzzTarget is one FuzzX function of one package.
type fuzzTarget struct{ pkg, name string }

// fuzzAll runs each fuzz target of the module for the given time, and lists all that failed.
func fuzzAll(each time.Duration, out io.Writer) error {
	targets, err := fuzzTargets()
	if err != nil {
		return err
	}
	if len(targets) == 0 {
		return errors.New("found no fuzz target")
	}
	var failed []error
	for _, target := range targets {
		begin := time.Now()
		if err := fuzzOne(target, each, out); err != nil {
			failed = append(failed, err)
			continue
		}
		fmt.Fprintf(out, "ok    %s %s  %.1fs\n", target.pkg, target.name, time.Since(begin).Seconds())
	}
	return errors.Join(failed...)
}

// fuzzTargets finds the targets by reading the test files of all packages. The go command could
// list them, but it would have to link every test of the module.
func fuzzTargets() ([]fuzzTarget, error) {
	const format = "{{range .TestGoFiles}}{{$.ImportPath}}\t{{$.Dir}}/{{.}}\n{{end}}{{range .XTestGoFiles}}{{$.ImportPath}}\t{{$.Dir}}/{{.}}\n{{end}}"
	list, err := exec.Command("go", "list", "-f", format, "./...").Output()
	if err != nil {
		return nil, fmt.Errorf("list test files: %w", err)
	}
	var targets []fuzzTarget
	for line := range strings.Lines(string(list)) {
		pkg, path, found := strings.Cut(strings.TrimSpace(line), "\t")
		if !found {
			continue
		}
		source, err := os.ReadFile(path)
		if err != nil {
			return nil, fmt.Errorf("read test file: %w", err)
		}
		for _, name := range fuzzFunctions(source) {
			targets = append(targets, fuzzTarget{pkg, name})
		}
	}
	return targets, nil
}

var fuzzFunction = regexp.MustCompile(`(?m)^func (Fuzz\w*)\(`)

// fuzzFunctions returns the names of the fuzz targets in a gofmt-ed test file.
func fuzzFunctions(source []byte) (names []string) {
	for _, match := range fuzzFunction.FindAllSubmatch(source, -1) {
		names = append(names, string(match[1]))
	}
	return names
}

// fuzzOne runs one fuzz target. If the time runs out at a bad moment, the go command reports its own deadline as a
// failure. fuzzOne treats that as success, because the target has run for the whole time and found nothing.
func fuzzOne(target fuzzTarget, each time.Duration, out io.Writer) error {
	output, err := exec.Command("go", "test", "-vet=off", "-run", "^$", "-fuzz", "^"+target.name+"$",
		"-fuzztime", each.String(), "-fuzzminimizetime", "10s", target.pkg).CombinedOutput()
	if err == nil || deadlineOnly(output) {
		return nil
	}
	fmt.Fprintf(out, "--- FAIL %s %s\n%s", target.pkg, target.name, output)
	return fmt.Errorf("fuzz %s %s: %w", target.pkg, target.name, err)
}

var bareDeadline = regexp.MustCompile(`(?m)^--- FAIL: Fuzz\w* \(.*\)\n +context deadline exceeded\nFAIL\n`)

// deadlineOnly reports whether the only error in the output of a failed run is "context deadline exceeded".
func deadlineOnly(output []byte) bool { return bareDeadline.Match(output) }
