package client_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestOutsideTheCheckout does what docs/programs.md says, in a module of its own that gets the
// client with go get from a git repository.
func TestOutsideTheCheckout(t *testing.T) {
	t.Parallel()
	top, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	run := func(environ []string, args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
		cmd.Dir, cmd.Env = filepath.Join(dir, "mine"), append(os.Environ(), environ...)
		var log strings.Builder
		cmd.Stderr = &log
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%s: %v\n%s%s", strings.Join(args, " "), err, out, log.String())
		}
		return strings.TrimSpace(string(out))
	}
	write := func(name, text string) {
		t.Helper()
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	read := func(name string) string {
		t.Helper()
		text, err := os.ReadFile(filepath.Join(top, name))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}

	// The repository has the files of the checkout as they are now.
	origin := filepath.Join(dir, "origin.git")
	write("home/.gitconfig", fmt.Sprintf("[url \"file://%s\"]\n\tinsteadOf = https://github.com/oprc/oprc-pm\n[user]\n\tname = t\n\temail = t@example.org\n", origin))
	program := regexp.MustCompile("(?s)```go\n(.*?)```").FindStringSubmatch(read("docs/programs.md"))[1]
	write("mine/main.go", strings.Replace(program, "http://127.0.0.1:8080", server(), 1))
	write("mine/echo.yml", read("deploy/examples/echo.yml"))
	home := "HOME=" + filepath.Join(dir, "home")
	git := []string{home, "GIT_DIR=" + origin, "GIT_WORK_TREE=" + top}
	run(git, "git", "init", "--quiet", "--initial-branch=main")
	run(git, "git", "-C", top, "add", "--all")
	run(git, "git", "commit", "--quiet", "--message=All")

	// Dependencies come from the go command's module cache, and must match go.sum.
	settings := run(nil, "go", "env", "GOMODCACHE", "GOPROXY", "GOCACHE", "GOFLAGS")
	lines := strings.Split(settings+"\n", "\n")
	user := []string{
		home, "GOPRIVATE=github.com/oprc", "GOPROXY=file://" + lines[0] + "/cache/download," + lines[1], "GOCACHE=" + lines[2],
		"GOSUMDB=off", "GOMODCACHE=" + filepath.Join(dir, "modules"), "GOFLAGS=" + lines[3] + " -trimpath -modcacherw", "GOWORK=off", "CGO_ENABLED=0",
	}
	write("mine/go.sum", read("go.sum"))
	run(user, "go", "mod", "init", "example.org/mine")
	run(user, "go", "get", "github.com/oprc/oprc-pm/httpapi/client")
	if got, want := run(user, "go", "run", "."), "Record RUNNING [oaas-1 oaas-2]"; got != want {
		t.Errorf("the program says %q, want %q", got, want)
	}

	// A program that uses the client does not depend on the server's libraries.
	modules := map[string]bool{}
	for _, module := range strings.Fields(run(user, "go", "list", "-deps", "-f", "{{with .Module}}{{.Path}}{{end}}", ".")) {
		modules[module] = true
	}
	for _, known := range []string{"example.org/mine", "github.com/oprc/oprc-pm", "go.yaml.in/yaml/v4", "golang.org/x/text", "github.com/Masterminds/semver/v3"} {
		delete(modules, known)
	}
	if len(modules) > 0 {
		t.Errorf("the client needs these modules, too: %v", modules)
	}
}
