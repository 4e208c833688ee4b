package suite

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/bench"
)

func TestSuiteRefuses(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*Options){
		"step":      func(o *Options) { o.Only = []string{"put", "dance"} },
		"documents": func(o *Options) { o.Documents = maxSuiteClients - 1 },
		"turns":     func(o *Options) { o.Turns = 0 },
		"duration":  func(o *Options) { o.Turn = 0 },
	} {
		o := SmokeOptions()
		change(&o)
		if report, err := Run(t.Context(), bench.Host{Dir: t.TempDir()}, o); err == nil || report != nil {
			t.Errorf("%s: got report %v and error %v", name, report, err)
		}
	}
	if err := DefaultOptions().Validate(); err != nil {
		t.Errorf("defaults: %v", err)
	}
}

// TestSuiteGoesOn: a step that does not work fails the suite, but neither hides the
// others nor is hidden by them.
func TestSuiteGoesOn(t *testing.T) {
	t.Parallel()
	var lines []string
	absent := filepath.Join(t.TempDir(), "absent")
	h := bench.Host{
		Executable: absent, EtcdBinary: absent, Dir: t.TempDir(),
		Progress: func(format string, _ ...any) { lines = append(lines, format) },
	}
	o := SmokeOptions()
	o.Only = []string{"put", "get"}
	report, err := Run(t.Context(), h, o)
	if err == nil || !strings.Contains(err.Error(), "step put: ") || !strings.Contains(err.Error(), "step get: ") {
		t.Fatalf("got error %v, want those of both steps", err)
	}
	if len(report.Failures) != 2 || report.Failures[0].Step != "put" || report.Failures[1].Step != "get" {
		t.Errorf("failures: got %+v", report.Failures)
	}
	if len(report.Goals) != 0 {
		t.Errorf("got %d goals, although no chosen step has measured one", len(report.Goals))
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
	report, err := Run(ctx, bench.Host{Executable: absent, EtcdBinary: absent, Dir: t.TempDir()}, SmokeOptions())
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
