package main

import (
	"archive/tar"
	"encoding/json"
	"errors"
	"io"
	"log"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// TestFieldImage: the platform's web pages come along, and nothing else of its image.
func TestFieldImage(t *testing.T) {
	t.Parallel()
	theirs := imageOf(t, file{name: "app/static/index.html", mode: 0o644, data: []byte("hello")}, file{name: "usr/local/bin/app", mode: 0o755})
	field, err := release{}.fieldImage(load(t, "oprc-pm.tar"), theirs)
	if err != nil {
		t.Fatal(err)
	}
	files := listed(t, field)
	if files["app/static/index.html"] == nil || files["usr/local/bin/app"] != nil || files["usr/bin/oprc-pm"] == nil {
		t.Errorf("got files %v", files)
	}
	if _, err := (release{}).fieldImage(empty.Image, imageOf(t, file{name: "app/other", mode: 0o644})); err == nil {
		t.Error("an image without web pages is taken")
	}
}

// TestSends: to a registry, with the web pages of an image that is in one.
func TestSends(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	defer server.Close()
	host := strings.TrimPrefix(server.URL, "http://")
	theirs, err := name.ParseReference(host + "/theirs:1")
	if err != nil {
		t.Fatal(err)
	}
	if err := remote.Write(theirs, imageOf(t, file{name: "app/static/index.html", mode: 0o644})); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := run(t.Context(), []string{"-out", t.TempDir(), "-version", "1+2", "-field", "-ui-from", theirs.Name(), "-push", host + "/pm", binary()}, &out); err != nil {
		t.Fatal(err)
	}
	ours, err := name.ParseReference(host + "/pm:1-2")
	if err != nil {
		t.Fatal(err)
	}
	image, err := remote.Image(ours, remote.WithPlatform(v1.Platform{OS: "linux", Architecture: runtime.GOARCH}))
	if err != nil {
		t.Fatal(err)
	}
	if files := listed(t, image); files["app/static/index.html"] == nil || !strings.Contains(out.String(), "sent  "+ours.Name()+"@sha256:") {
		t.Errorf("got files %v, printed %s", files, &out)
	}
}

// TestContents: who owns what, and what may be written.
func TestContents(t *testing.T) {
	t.Parallel()
	image := load(t, "oprc-pm.tar")
	files := listed(t, image)
	for name, want := range map[string]struct {
		mode  int64
		owner int
	}{
		"data": {0o700, userID}, "tmp": {0o1777, 0}, "usr": {0o755, 0},
		"usr/bin/oprc-pm": {0o755, 0}, "etc/passwd": {0o644, 0}, "etc/ssl/certs/ca-certificates.crt": {0o644, 0},
	} {
		if got := files[name]; got == nil || got.Mode != want.mode || got.Uid != want.owner || got.Gid != want.owner {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
	config := configOf(t, image)
	if config.User != "65532:65532" || config.Entrypoint != nil || config.Labels["org.opencontainers.image.version"] != "1.2.3+x" {
		t.Errorf("got %+v", config)
	}
	var bill struct {
		Components []struct{ Name, Version, Purl string }
	}
	text, err := os.ReadFile(filepath.Join(rootOf(t, image), "usr/share/sbom/oprc-pm.cdx.json"))
	if err == nil {
		err = json.Unmarshal(text, &bill)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"std", "github.com/hashicorp/raft", rootsModule} {
		if !slices.ContainsFunc(bill.Components, func(c struct{ Name, Version, Purl string }) bool {
			return c.Name == want && c.Version != "" && strings.HasPrefix(c.Purl, "pkg:golang/")
		}) {
			t.Errorf("the bill of materials does not name %s", want)
		}
	}
}

// TestDockersOwnFormat: Docker's classic store finds the same image in the archive.
func TestDockersOwnFormat(t *testing.T) {
	t.Parallel()
	tag, err := name.NewTag("oprc-pm:1.2.3-x")
	if err != nil {
		t.Fatal(err)
	}
	image, err := tarball.ImageFromPath(filepath.Join(made, "oprc-pm.tar"), &tag)
	if err != nil {
		t.Fatal(err)
	}
	got, err := image.ConfigName()
	if err != nil {
		t.Fatal(err)
	}
	if want, err := load(t, "oprc-pm.tar").ConfigName(); err != nil || got != want {
		t.Errorf("got %s, want %s (%v)", got, want, err)
	}
}

// TestDockerfiles: images built with Docker start the same way.
func TestDockerfiles(t *testing.T) {
	t.Parallel()
	ours, field := settings(), settings()
	field.Env = append(field.Env, fieldSettings...)
	for dockerfile, want := range map[string]v1.Config{"../../image/Dockerfile": ours, "../../field/Dockerfile": field} {
		got := v1.Config{}
		if strings.Contains(dockerfile, "field") {
			got = settings()
		}
		text, err := os.ReadFile(dockerfile)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			word, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
			switch word {
			case "ENV":
				got.Env = append(got.Env, rest)
			case "USER":
				got.User = rest
			case "WORKDIR":
				got.WorkingDir = rest
			case "VOLUME":
				got.Volumes = map[string]struct{}{rest: {}}
			case "EXPOSE":
				got.ExposedPorts = map[string]struct{}{}
				for _, port := range strings.Fields(rest) {
					got.ExposedPorts[port] = struct{}{}
				}
			case "CMD":
				if err := json.Unmarshal([]byte(rest), &got.Cmd); err != nil {
					t.Errorf("%s: %s: %v", dockerfile, line, err)
				}
			}
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s makes\n%+v, want\n%+v", dockerfile, got, want)
		}
	}
}

func configOf(t *testing.T, image v1.Image) v1.Config {
	t.Helper()
	file, err := image.ConfigFile()
	if err != nil {
		t.Fatal(err)
	}
	return file.Config
}

// imageOf makes an image of files.
func imageOf(t *testing.T, files ...file) v1.Image {
	t.Helper()
	name := filepath.Join(t.TempDir(), "layer.tar.gz")
	if err := writeLayer(name, release{}.time, files); err != nil {
		t.Fatal(err)
	}
	layer, err := tarball.LayerFromFile(name)
	if err != nil {
		t.Fatal(err)
	}
	image, err := mutate.AppendLayers(empty.Image, layer)
	if err != nil {
		t.Fatal(err)
	}
	return image
}

// listed gives the files of an image by name.
func listed(t *testing.T, image v1.Image) map[string]*tar.Header {
	t.Helper()
	all := mutate.Extract(image)
	defer all.Close()
	files, found := tar.NewReader(all), map[string]*tar.Header{}
	for {
		header, err := files.Next()
		if errors.Is(err, io.EOF) {
			return found
		}
		if err != nil {
			t.Fatal(err)
		}
		found[strings.TrimSuffix(header.Name, "/")] = header
	}
}
