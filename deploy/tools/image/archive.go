package main

import (
	"archive/tar"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
)

// A dockerImage is an entry of manifest.json, which tells Docker's classic store what to load. Its
// layers and configuration are the blobs of the OCI layout.
type dockerImage struct {
	Config   string
	RepoTags []string
	Layers   []string
}

// writeArchive writes the index as an OCI archive. It also describes the first image in Docker's
// own format, for engines that support only that.
func writeArchive(target, repository string, r release, index v1.ImageIndex, images []platformImage) error {
	dir, err := os.MkdirTemp(path.Dir(target), ".layout-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }() // leftovers are harmless
	tag := tagOf(r.version)
	files, err := layout.Write(dir, empty.Index)
	if err != nil {
		return err
	}
	if err := files.AppendIndex(index, layout.WithAnnotations(map[string]string{
		"org.opencontainers.image.ref.name": tag,
		"io.containerd.image.name":          "docker.io/library/" + repository + ":" + tag,
	})); err != nil {
		return err
	}
	first, err := dockerManifest(images[0], repository+":"+tag)
	if err != nil {
		return err
	}
	if err := files.WriteFile("manifest.json", first, 0o644); err != nil {
		return err
	}
	return archiveOf(dir, target, r)
}

func dockerManifest(image v1.Image, name string) ([]byte, error) {
	manifest, err := image.Manifest()
	if err != nil {
		return nil, err
	}
	blob := func(h v1.Hash) string { return path.Join("blobs", h.Algorithm, h.Hex) }
	entry := dockerImage{Config: blob(manifest.Config.Digest), RepoTags: []string{name}}
	for _, layer := range manifest.Layers {
		entry.Layers = append(entry.Layers, blob(layer.Digest))
	}
	return json.Marshal([]dockerImage{entry})
}

// archiveOf packs a directory, sorted by name.
func archiveOf(dir, target string, r release) error {
	out, err := os.Create(target)
	if err != nil {
		return err
	}
	archive := tar.NewWriter(out)
	err = fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		f := file{name: name, mode: 0o644, source: path.Join(dir, name)}
		if d.IsDir() {
			f = file{name: name + "/", mode: 0o755}
		}
		return f.add(archive, r.time)
	})
	return errors.Join(err, archive.Close(), out.Close())
}
