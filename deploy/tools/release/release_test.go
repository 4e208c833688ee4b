package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/chart/v2/loader"
)

const top = "../../.."

// Each version is valid for the tool that reads it, and prerelease packages sort before the
// release.
func TestVersions(t *testing.T) {
	t.Parallel()
	for v, want := range map[version][3]string{
		"v1.2.3":            {"1.2.3", "1.2.3", "v1.2.3"},
		"1.2.3":             {"1.2.3", "1.2.3", "1.2.3"},
		"v1.2.3-rc.1":       {"1.2.3~rc.1", "1.2.3-rc.1", "v1.2.3-rc.1"},
		"1.2.3-dev+cf2578a": {"1.2.3~dev+cf2578a", "1.2.3-dev+cf2578a", "1.2.3-dev-cf2578a"},
	} {
		if got := [3]string{v.ofPackage(), v.ofChart(), v.ofImage()}; got != want {
			t.Errorf("%s: %q, want %q", v, got, want)
		}
	}
}

// The tag of a commit is its version; others precede the next release.
func TestVersionOfSource(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	run := func(name string, args ...string) string {
		t.Helper()
		command := exec.Command(name, args...)
		command.Dir = dir
		command.Env = append(os.Environ(), "GIT_CEILING_DIRECTORIES="+filepath.Dir(dir), "GIT_CONFIG_GLOBAL=/dev/null")
		out, err := command.Output()
		if err != nil {
			t.Fatalf("%s %q: %v", name, args, err)
		}
		return strings.TrimSpace(string(out))
	}
	script, err := os.ReadFile(filepath.Join(top, "deploy/version"))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "version"), script, 0o600); err != nil {
		t.Fatal(err)
	}
	next := run("sh", "version")
	if !semantic.MatchString(next) || !strings.HasSuffix(next, "-dev") {
		t.Errorf("without git: %s", next)
	}
	run("git", "init", "--quiet")
	run("git", "add", "version")
	run("git", "-c", "user.name=a", "-c", "user.email=a@example.com", "commit", "--quiet", "-m", "a")
	commit := run("git", "rev-parse", "--short", "HEAD")
	if got, want := run("sh", "version"), next+"+"+commit; got != want {
		t.Errorf("without a tag: %s, want %s", got, want)
	}
	run("git", "tag", "v1.2.3")
	if got := run("sh", "version"); got != "1.2.3" {
		t.Errorf("of the tag v1.2.3: %s", got)
	}
	if err := os.WriteFile(filepath.Join(dir, "version"), append(script, '\n'), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, want := run("sh", "version"), next+"+"+commit+".dirty"; got != want {
		t.Errorf("with changes: %s, want %s", got, want)
	}
}

// program builds something small for a platform, in place of the program.
func program(t *testing.T, system, arch string) string {
	t.Helper()
	dir := t.TempDir()
	source := filepath.Join(dir, "main.go")
	if err := os.WriteFile(source, []byte("package main\n\nfunc main() {}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("go", "build", "-trimpath", "-o", filepath.Join(dir, "oprc-pm"), source)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS="+system, "GOARCH="+arch)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return filepath.Join(dir, "oprc-pm")
}

// layer is what the command image leaves for a processor.
func layer(t *testing.T, dir, arch string) {
	t.Helper()
	var out bytes.Buffer
	zipped := gzip.NewWriter(&out)
	files := tar.NewWriter(zipped)
	const bill = `{"bomFormat": "CycloneDX"}`
	err := errors.Join(files.WriteHeader(&tar.Header{Name: "usr/share/sbom/oprc-pm.cdx.json", Size: int64(len(bill))}), write(files, bill),
		files.Close(), zipped.Close(), os.WriteFile(filepath.Join(dir, "linux-"+arch+".tar.gz"), out.Bytes(), 0o600))
	if err != nil {
		t.Fatal(err)
	}
}

func write(w io.Writer, text string) error {
	_, err := io.WriteString(w, text)
	return err
}

// A release has all its files, with checksums that hold, and is the same when it is made again.
func TestRelease(t *testing.T) {
	t.Parallel()
	image := t.TempDir()
	layer(t, image, "arm64")
	if err := os.WriteFile(filepath.Join(image, "oprc-pm.tar"), []byte("image"), 0o600); err != nil {
		t.Fatal(err)
	}
	binary, mac := program(t, "linux", "arm64"), program(t, "darwin", "arm64")
	var sums []string
	var out string
	for range 2 {
		out = filepath.Join(t.TempDir(), "release")
		if err := run([]string{"-top", top, "-out", out, "-image", image, "-version", "v1.2.3", "-time", "1700000000", binary, mac}, io.Discard); err != nil {
			t.Fatal(err)
		}
		text, err := os.ReadFile(filepath.Join(out, sumsName))
		if err != nil {
			t.Fatal(err)
		}
		sums = append(sums, string(text))
	}
	if sums[0] != sums[1] {
		t.Errorf("made again it is another one:\n%s\n%s", sums[0], sums[1])
	}
	for _, name := range []string{
		"oprc-pm_v1.2.3_linux_arm64.tar.gz", "oprc-pm_v1.2.3_darwin_arm64.tar.gz", "oprc-pm_v1.2.3_linux_arm64.cdx.json", "oprc-pm_1.2.3-1_arm64.deb", "oprc-pm-1.2.3-1.aarch64.rpm",
		"oprc-pm-1.2.3.tgz", "oprc-pm-crds-1.2.3.tgz", "oprc-pm_v1.2.3_image.tar", "release-notes.md",
	} {
		data, err := os.ReadFile(filepath.Join(out, name))
		sum := sha256.Sum256(data)
		if err != nil || !strings.Contains(sums[1], hex.EncodeToString(sum[:])+"  "+name+"\n") {
			t.Errorf("%s: %v, in\n%s", name, err, sums[1])
		}
	}
	checkArchive(t, filepath.Join(out, "oprc-pm_v1.2.3_darwin_arm64.tar.gz"))
	chart, err := loader.LoadFile(filepath.Join(out, "oprc-pm-1.2.3.tgz"))
	if err != nil {
		t.Fatal(err)
	}
	if m := chart.Metadata; m.Name != "oprc-pm" || m.Version != "1.2.3" || m.AppVersion != "v1.2.3" || len(chart.Templates) == 0 {
		t.Errorf("the chart: %+v", m)
	}
	crds, err := loader.LoadFile(filepath.Join(out, "oprc-pm-crds-1.2.3.tgz"))
	if err != nil {
		t.Fatal(err)
	}
	if m := crds.Metadata; m.Name != "oprc-pm-crds" || m.Version != "1.2.3" || len(crds.Templates) != 3 {
		t.Errorf("the chart of the definitions: %+v with %d files", m, len(crds.Templates))
	}
	if err := run([]string{"-top", top, "-out", out, "-image", image, "-version", "v1.2.3", os.Args[0] + "x"}, io.Discard); err == nil {
		t.Error("a binary that is not there is taken")
	}
}

// GitHub renames a file with any other character, and shows the notes outside the repository.
func TestACandidateFitsGitHub(t *testing.T) {
	t.Parallel()
	image, out := t.TempDir(), filepath.Join(t.TempDir(), "release")
	layer(t, image, "arm64")
	if err := os.WriteFile(filepath.Join(image, "oprc-pm.tar"), []byte("image"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := run([]string{"-top", top, "-out", out, "-image", image, "-version", "1.0.0-rc.1", "-time", "1700000000", program(t, "linux", "arm64")}, io.Discard); err != nil {
		t.Fatal(err)
	}
	sums, err := os.ReadFile(filepath.Join(out, sumsName))
	if err != nil {
		t.Fatal(err)
	}
	if !regexp.MustCompile(`^([0-9a-f]{64}  [\w.-]+\n)+$`).Match(sums) || !bytes.Contains(sums, []byte("oprc-pm_1.0.0-rc.1-1_arm64.deb")) {
		t.Errorf("got the files\n%s", sums)
	}
	text, err := os.ReadFile(filepath.Join(out, "release-notes.md"))
	links := regexp.MustCompile(`\]\(([^)#]*)`).FindAllSubmatch(text, -1)
	if err != nil || len(links) == 0 {
		t.Fatalf("got %d links, and %v", len(links), err)
	}
	for _, link := range links {
		file, isOurs := strings.CutPrefix(string(link[1]), repository+"/blob/v1.0.0-rc.1/")
		_, err := os.Stat(filepath.Join(top, file))
		if isOurs && err != nil || !bytes.HasPrefix(link[1], []byte("https://")) {
			t.Errorf("the link to %q is dead", link[1])
		}
	}
}

// checkArchive unpacks an archive as a user would, and follows the README's links. The files that
// its commands name must exist too.
func checkArchive(t *testing.T, archive string) {
	t.Helper()
	dir := t.TempDir()
	if out, err := exec.Command("tar", "-xzf", archive, "-C", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	dir = filepath.Join(dir, strings.TrimSuffix(filepath.Base(archive), ".tar.gz"))
	readme, err := os.ReadFile(filepath.Join(dir, "README.md"))
	if err != nil {
		t.Fatal(err)
	}
	names := regexp.MustCompile(`deploy/[a-z]+/[a-z]+\.(?:yml|sh)|bin/oprc-pm`).FindAllString(string(readme), -1)
	for _, link := range regexp.MustCompile(`\]\(([^)#:]+)[^):]*\)`).FindAllStringSubmatch(string(readme), -1) {
		names = append(names, link[1])
	}
	if len(names) < 20 {
		t.Errorf("the README names %q only", names)
	}
	for _, name := range append(names, "deploy/release-notes.md") {
		info, err := os.Stat(filepath.Join(dir, name))
		if err != nil {
			t.Errorf("the README names what is not there: %v", err)
		} else if program := name == "bin/oprc-pm" || filepath.Ext(name) == ".sh"; program && info.Mode()&0o100 == 0 {
			t.Errorf("%s cannot be run", name)
		}
	}
}
