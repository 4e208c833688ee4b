package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestReportTests(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name, events, totals, wantErr string
		shown, hidden                 []string
	}{
		{
			name: "ok",
			events: `make: Entering directory
{"Action":"start","Package":"p"}
{"Action":"run","Package":"p","Test":"TestA"}
{"Action":"output","Package":"p","Test":"TestA","Output":"chatter\n"}
{"Action":"run","Package":"p","Test":"TestA/sub"}
{"Action":"pass","Package":"p","Test":"TestA/sub","Elapsed":0.5}
{"Action":"pass","Package":"p","Test":"TestA","Elapsed":1.5}
{"Action":"pass","Package":"p","Elapsed":2}
{"Action":"skip","Package":"q","Elapsed":0}
`,
			totals: "2 passed, 0 failed\n",
			shown:  []string{"make: Entering", "ok    p  2.0s", "none  q", "1.50s  p TestA"},
			hidden: []string{"chatter"},
		},
		{
			name: "err_failed",
			events: `{"Action":"run","Package":"p","Test":"TestA"}
{"Action":"output","Package":"p","Test":"TestA","Output":"    a_test.go:7: got 1, want 2\n"}
{"Action":"output","Package":"p","Test":"TestA","Output":"    log.go:23: node closed\n"}
{"Action":"fail","Package":"p","Test":"TestA","Elapsed":0.1}
{"Action":"output","Package":"p","Output":"FAIL\n"}
{"Action":"fail","Package":"p","Elapsed":0.2}
`,
			totals:  "0 passed, 1 failed\n",
			shown:   []string{"--- FAIL p TestA\n    a_test.go:7: got 1, want 2\n    log.go", "FAIL  p  0.2s", "failed: p TestA\n    a_test.go:7: got 1, want 2\n"},
			wantErr: "1 tests failed",
		},
		{
			name: "err_skipped",
			events: `{"Action":"run","Package":"p","Test":"TestA"}
{"Action":"output","Package":"p","Test":"TestA","Output":"needs a moon\n"}
{"Action":"skip","Package":"p","Test":"TestA"}
{"Action":"run","Package":"p","Test":"TestB"}
{"Action":"pass","Package":"p","Test":"TestB"}
{"Action":"pass","Package":"p"}
`,
			totals:  "1 passed, 1 failed\n",
			shown:   []string{"needs a moon", "skipped: p TestA"},
			wantErr: "a skipped test is a failure here",
		},
		{
			name: "err_died_inside_a_test",
			events: `{"Action":"run","Package":"p","Test":"TestA"}
{"Action":"output","Package":"p","Test":"TestA","Output":"panic: boom\n"}
{"Action":"fail","Package":"p"}
`,
			totals:  "0 passed, 1 failed\n",
			shown:   []string{"--- FAIL p TestA\npanic: boom", "failed: p TestA\ncrashed: p\npanic: boom\n"},
			wantErr: "1 tests failed",
		},
		{
			name: "err_out_of_time",
			events: `{"Action":"run","Package":"p","Test":"TestA"}
{"Action":"pause","Package":"p","Test":"TestA"}
{"Action":"run","Package":"p","Test":"TestB"}
{"Action":"output","Package":"p","Test":"TestB","Output":"=== PAUSE TestB\n"}
{"Action":"pause","Package":"p","Test":"TestB"}
{"Action":"cont","Package":"p","Test":"TestA"}
{"Action":"output","Package":"p","Test":"TestB","Output":"panic: test timed out\n"}
{"Action":"fail","Package":"p"}
`,
			totals:  "0 passed, 2 failed\n",
			shown:   []string{"panic: test timed out", "never ran: 1 tests of p\nfailed: p TestA\n"},
			hidden:  []string{"PAUSE", "failed: p TestB"},
			wantErr: "2 tests failed",
		},
		{
			name: "err_died_outside_a_test",
			events: `{"Action":"run","Package":"p","Test":"TestA"}
{"Action":"pass","Package":"p","Test":"TestA"}
{"Action":"output","Package":"p","Output":"goleak: found a goroutine\n"}
{"Action":"fail","Package":"p"}
`,
			totals:  "1 passed, 1 failed\n",
			shown:   []string{"--- FAIL p\ngoleak: found"},
			wantErr: "1 tests failed",
		},
		{
			name: "err_build",
			events: `{"ImportPath":"p [p.test]","Action":"build-output","Output":"a.go:1: undefined: x\n"}
{"ImportPath":"p [p.test]","Action":"build-fail"}
{"Action":"fail","Package":"p","FailedBuild":"p [p.test]"}
`,
			totals:  "0 passed, 1 failed\n",
			shown:   []string{"--- BUILD p [p.test]\na.go:1: undefined: x"},
			wantErr: "1 tests failed",
		},
		{
			name:    "err_cut_off",
			events:  `{"Action":"run","Package":"p","Test":"TestA"}`,
			totals:  "0 passed, 1 failed\n",
			wantErr: "1 tests failed",
		},
		{
			name:    "err_no_test",
			events:  "",
			totals:  "0 passed, 0 failed\n",
			wantErr: "no test ran",
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			var out, totals strings.Builder
			err := reportTests(strings.NewReader(tt.events), &out, &totals)
			if got := errorText(err); (got == "") != (tt.wantErr == "") || !strings.Contains(got, tt.wantErr) {
				t.Errorf("got error %q, want %q", got, tt.wantErr)
			}
			if totals.String() != tt.totals {
				t.Errorf("got totals %q, want %q", totals.String(), tt.totals)
			}
			for _, text := range tt.shown {
				if !strings.Contains(out.String(), text) {
					t.Errorf("the report does not show %q:\n%s", text, out.String())
				}
			}
			for _, text := range tt.hidden {
				if strings.Contains(out.String(), text) {
					t.Errorf("the report shows %q:\n%s", text, out.String())
				}
			}
		})
	}
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

func TestFuzzFunctions(t *testing.T) {
	t.Parallel()
	source := "package p\n\n// func FuzzNot(\nfunc FuzzA(f *testing.F) {\n\tfunc() { FuzzHelp() }()\n}\n\nfunc TestFuzzB(t *testing.T) {}\n\nfunc FuzzC(f *testing.F) {\n"
	if got, want := fuzzFunctions([]byte(source)), []string{"FuzzA", "FuzzC"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestSmells(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name, content string
		want          int
	}{
		{"ok_text", "read docs/home/page.md\nGET /api/v1/packages\n", 0},
		{"ok_module_path", "golang.org/x/sync v0.1.0\n", 0},
		{"ok_container_image", "ghcr.io/x/y:z\n", 0},
		{"ok_binary", "\x00 /" + "root/x\n", 0},
		{"err_home", "dir: /" + "home/someone/src\n", 1},
		{"err_quoted", `path := "/` + `root/go/pkg"` + "\n", 1},
		{"err_registry", "GOPROXY=https://proxy." + "golang.org\n", 1},
		{"err_conflict", strings.Repeat("<", 7) + " ours\n", 1},
		{"err_large", strings.Repeat("x", maxTrackedBytes+1), 1},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			if got := smellsOf("file", []byte(tt.content)); len(got) != tt.want {
				t.Errorf("got %q, want %d findings", got, tt.want)
			}
		})
	}
}

func TestUnknownCheck(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{nil, {"weather"}, {"fuzz", "-each", "soon"}} {
		if err := run(args, strings.NewReader(""), &strings.Builder{}); err == nil {
			t.Errorf("run(%q) reports no error", args)
		}
	}
}

func TestReportSaysWhatItWaitsFor(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		events, send := io.Pipe()
		go func() {
			<-time.After(30 * time.Second)
			fmt.Fprintln(send, `{"Action":"run","Package":"p","Test":"TestLong"}`)
			<-time.After(15 * time.Second)
			fmt.Fprintln(send, `{"Action":"pass","Package":"p","Test":"TestLong"}`)
			_ = send.Close()
		}()
		var out strings.Builder
		if err := reportTests(events, &out, io.Discard); err != nil {
			t.Fatal(err)
		}
		if want := "...   0 passed, compiling\n...   0 passed, 1 running, such as p TestLong\n"; !strings.HasPrefix(out.String(), want) {
			t.Errorf("got %q, want it to begin with %q", out.String(), want)
		}
	})
}

func TestOnlyABareDeadlineIsNoFailure(t *testing.T) {
	t.Parallel()
	for output, want := range map[string]bool{
		"fuzz: elapsed: 5s, execs: 98648\n--- FAIL: FuzzX (5.04s)\n    context deadline exceeded\nFAIL\nexit status 1\n":      true,
		"--- FAIL: FuzzX (0.04s)\n    --- FAIL: FuzzX/seed#0 (0.00s)\n        x_test.go:9: context deadline exceeded\nFAIL\n": false,
		"--- FAIL: FuzzX (5.04s)\n    context deadline exceeded\n    Failing input written to testdata/fuzz/x\nFAIL\n":        false,
	} {
		if got := deadlineOnly([]byte(output)); got != want {
			t.Errorf("got %v, want %v for %q", got, want, output)
		}
	}
}
