package diagnosis

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// The last lines are kept, in order, the long ones cut; all are passed on whole.
func TestLines(t *testing.T) {
	t.Parallel()
	var out, kept strings.Builder
	lines := NewLogBuffer(&out)
	long := strings.Repeat("x", 2*keptLineBytes) + "\n"
	for i := range KeptLines + 5 {
		if _, err := fmt.Fprintf(lines, "line %d\n", i); err != nil {
			t.Fatal(err)
		}
	}
	_, _ = io.WriteString(lines, long)
	if err := lines.Copy(t.Context(), &kept); err != nil {
		t.Fatal(err)
	}
	got := strings.SplitAfter(kept.String(), "\n")
	if len(got) != KeptLines+1 || got[0] != "line 6\n" || got[KeptLines-2] != fmt.Sprintf("line %d\n", KeptLines+4) || len(got[KeptLines-1]) > keptLineBytes+8 {
		t.Errorf("%d lines, from %q to %.20q", len(got), got[0], got[KeptLines-1])
	}
	if !strings.HasPrefix(out.String(), "line 0\n") || !strings.HasSuffix(out.String(), long) {
		t.Error("the log itself lacks something")
	}
}

// Only one profile runs at a time, and it ends when its caller cancels. Not parallel: the runtime
// has one profile for the whole process.
func TestProfile(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error)
	begun := make(chan struct{})
	go func() {
		err := Profile(ctx, notifying(begun), "block", MaxProfileDuration)
		for model.CodeOf(err) == model.CodeConflict { // with those below
			err = Profile(ctx, notifying(begun), "block", MaxProfileDuration)
		}
		done <- err
	}()
	for err := error(nil); model.CodeOf(err) != model.CodeConflict; {
		if err = Profile(t.Context(), io.Discard, "heap", 0); err != nil && model.CodeOf(err) != model.CodeConflict {
			t.Fatal(err)
		}
	}
	stop()
	<-begun // what was found until then is written
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Errorf("the one that was broken off: %v", err)
	}
	for _, name := range Profiles() {
		var out bytes.Buffer
		if err := Profile(t.Context(), &out, name, time.Millisecond); err != nil || !bytes.HasPrefix(out.Bytes(), []byte("\x1f\x8b")) {
			t.Errorf("%s: %d bytes, %v", name, out.Len(), err)
		}
	}
	for name, span := range map[string]time.Duration{"cpu": MaxProfileDuration + 1, "heap": -1, "cmdline": 0} {
		if err := Profile(t.Context(), io.Discard, name, span); model.CodeOf(err) != model.CodeInvalid {
			t.Errorf("%s for %v: %v", name, span, err)
		}
	}
}

// notifying closes a channel at its first write.
type notifying chan struct{}

func (n notifying) Write(p []byte) (int, error) {
	select {
	case <-n:
	default:
		close(n)
	}
	return len(p), nil
}

// A part that fails is told of, and the others are there; no token is.
func TestReport(t *testing.T) {
	t.Parallel()
	const token = "oprc_k3v9x2m8q1za_0123456789abcdefghijABCDEFGHIJ0123456789abcdefgh"
	write := func(text string, err error) func(context.Context, io.Writer) error {
		return func(_ context.Context, w io.Writer) error { _, _ = io.WriteString(w, text); return err }
	}
	data, err := Report(t.Context(), func(text string) string { return strings.ReplaceAll(text, "known", "***") }, []Part{
		{"a.txt", write("half of known", errors.New("the known half"))},
		{"b.txt", write("Authorization: Bearer abc.def-ghi\n"+token+" oprc_http_requests_total 1", nil)},
		{"c.pprof", write("known", nil)},
	})
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]string{}
	for files := tar.NewReader(bytes.NewReader(data)); ; {
		header, err := files.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		content, rerr := io.ReadAll(files)
		if err != nil || rerr != nil {
			t.Fatal(err, rerr)
		}
		got[header.Name] = string(content)
	}
	for name, want := range map[string]string{
		"a.txt": "half of ***", "c.pprof": "known", problemsName: "a.txt: the *** half\n",
		"b.txt": "Authorization: Bearer ********\noprc_k3v9x2m8q1za_******** oprc_http_requests_total 1",
	} {
		if got[name] != want {
			t.Errorf("%s: %q, want %q", name, got[name], want)
		}
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Report(ended, strings.ToUpper, []Part{{"a.txt", write("", nil)}}); !errors.Is(err, context.Canceled) {
		t.Errorf("a report that nobody waits for: %v", err)
	}
}
