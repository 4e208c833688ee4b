package testproc

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

var build struct {
	once sync.Once
	dir  string
	path string
	out  []byte
	err  error
}

// Binary builds the program, once per test process, and returns its path. The
// package's TestMain must call RemoveBinary at the end.
func Binary(t testing.TB) string {
	t.Helper()
	path, err := binary()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

func binary() (string, error) {
	build.once.Do(func() {
		if build.dir, build.err = os.MkdirTemp("", "oprc-pm-test-"); build.err != nil {
			return
		}
		build.path = filepath.Join(build.dir, "oprc-pm")
		// Build in the root module. The tests of the Go modules under deploy/ also call this, and they need the program
		// as it is shipped, not built with their own dependency versions.
		top, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/oprc/oprc-pm").Output()
		if build.err = err; err != nil {
			return
		}
		cmd := exec.Command("go", "-C", strings.TrimSpace(string(top)), "build", "-trimpath", "-o", build.path, "./cmd/oprc-pm")
		cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
		build.out, build.err = cmd.CombinedOutput()
	})
	if build.err != nil {
		return "", fmt.Errorf("build the program: %w\n%s", build.err, build.out)
	}
	return build.path, nil
}

// RemoveBinary removes what Binary built.
func RemoveBinary() {
	if build.dir != "" {
		_ = os.RemoveAll(build.dir) // A leftover temporary file is harmless.
	}
}
