package main

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"path"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// pages is where the platform's legacy package manager keeps its web pages.
const pages = "app/static"

// fieldSettings are the additional environment variables of the image for the platform's chart.
// deploy/field/Dockerfile sets the same. The node is open, because the platform's clients send no token.
var fieldSettings = []string{"OPRC_COMPATIBLE=field", "OPRC_INSECURE=true", "STATIC_DIR=/" + pages}

// fieldImage turns our image into a replacement for the legacy package manager's image (theirs) in
// the platform's chart, which starts it without arguments. Without theirs, the result lacks the
// platform's web pages.
func (r release) fieldImage(ours, theirs v1.Image) (v1.Image, error) {
	image := ours
	if theirs != nil {
		files, err := pagesOf(theirs)
		if err != nil {
			return nil, err
		}
		layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(files)), nil },
			tarball.WithMediaType(types.OCILayer), tarball.WithCompressedCaching)
		if err != nil {
			return nil, err
		}
		history := v1.History{Created: v1.Time{Time: r.time}, CreatedBy: "make image-field"}
		if image, err = mutate.Append(image, mutate.Addendum{Layer: layer, History: history}); err != nil {
			return nil, err
		}
	}
	config, err := image.ConfigFile()
	if err != nil {
		return nil, err
	}
	config = config.DeepCopy()
	config.Config.Env = append(config.Config.Env, fieldSettings...)
	return mutate.ConfigFile(image, config)
}

// pagesOf copies the web pages of an image into an archive.
func pagesOf(image v1.Image) ([]byte, error) {
	all := mutate.Extract(image)
	defer all.Close()
	var out bytes.Buffer
	from, to := tar.NewReader(all), tar.NewWriter(&out)
	found := false
	for {
		header, err := from.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}
		name := strings.TrimPrefix(path.Clean("/"+header.Name), "/")
		if name != "app" && name != pages && !strings.HasPrefix(name, pages+"/") {
			continue
		}
		found = found || name == pages+"/index.html"
		if err := to.WriteHeader(header); err != nil {
			return nil, err
		}
		if _, err := io.Copy(to, from); err != nil {
			return nil, err
		}
	}
	if !found {
		return nil, errors.New("the image has no " + pages + "/index.html: is it the one with the web pages?")
	}
	return out.Bytes(), to.Close()
}
