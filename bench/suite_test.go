package bench

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestSuiteRefuses(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*SuiteOptions){
		"step":      func(o *SuiteOptions) { o.Only = []string{"put", "dance"} },
		"documents": func(o *SuiteOptions) { o.Documents = maxSuiteClients - 1 },
		"turns":     func(o *SuiteOptions) { o.Turns = 0 },
		"duration":  func(o *SuiteOptions) { o.Turn = 0 },
	} {
		o := SmokeSuiteOptions()
		change(&o)
		if report, err := Suite(t.Context(), Host{Dir: t.TempDir()}, o); err == nil || report != nil {
			t.Errorf("%s: got report %v and error %v", name, report, err)
		}
	}
	if err := DefaultSuiteOptions().Validate(); err != nil {
		t.Errorf("defaults: %v", err)
	}
}

// TestSuiteGoesOn: a step that does not work fails the suite, but neither hides the
// others nor is hidden by them.
func TestSuiteGoesOn(t *testing.T) {
	t.Parallel()
	var lines []string
	absent := filepath.Join(t.TempDir(), "absent")
	h := Host{
		Executable: absent, EtcdBinary: absent, Dir: t.TempDir(),
		Progress: func(format string, _ ...any) { lines = append(lines, format) },
	}
	o := SmokeSuiteOptions()
	o.Only = []string{"put", "get"}
	report, err := Suite(t.Context(), h, o)
	if err == nil || !strings.Contains(err.Error(), "step put: ") || !strings.Contains(err.Error(), "step get: ") {
		t.Fatalf("got error %v, want those of both steps", err)
	}
	if len(report.Failures) != 2 || report.Failures[0].Step != "put" || report.Failures[1].Step != "get" {
		t.Errorf("failures: got %+v", report.Failures)
	}
	if len(report.Promises) != 0 {
		t.Errorf("got %d promises, although no chosen step has measured one", len(report.Promises))
	}
	if !slices.Contains(lines, "== step %d of %d: %s (%s)") {
		t.Errorf("progress: got %q", lines)
	}
}

// TestSuiteInterrupted: one that is told to stop does not go on with the next step.
func TestSuiteInterrupted(t *testing.T) {
	t.Parallel()
	stopped := errors.New("stopped")
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(stopped)
	absent := filepath.Join(t.TempDir(), "absent")
	report, err := Suite(ctx, Host{Executable: absent, EtcdBinary: absent, Dir: t.TempDir()}, SmokeSuiteOptions())
	if !errors.Is(err, stopped) || len(report.Failures) != 0 {
		t.Errorf("got error %v and failures %v", err, report.Failures)
	}
}

func TestSuiteLeft(t *testing.T) {
	t.Parallel()
	s := &suite{}
	steps := []suiteStep{{seconds: 10, smokeSeconds: 1}, {seconds: 20, smokeSeconds: 2}, {seconds: 30, smokeSeconds: 3}}
	if got, want := s.left(steps, 0, 0), "about 1m0s left"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	// The first took twice as long as it should.
	if got, want := s.left(steps, 1, 20*time.Second), "about 1m40s left"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	s.options.Smoke = true
	if got, want := s.left(steps, 2, 3*time.Second), "about 3s left"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
