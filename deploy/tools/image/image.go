package main

import (
	"debug/buildinfo"
	"fmt"
	"path/filepath"
	"strconv"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// userID is the user that the program runs as. It is a number, because Kubernetes cannot tell
// whether a name is root.
const userID = 65532

// A release is what all platforms of an image have in common.
type release struct {
	version  string
	revision string
	// time is used for every timestamp in the image.
	time time.Time
}

// A platformImage is the image for one platform.
type platformImage struct {
	v1.Image
	platform v1.Platform
	// size is the compressed size of its layer.
	size int64
}

// settings returns the image's container configuration. deploy/image/Dockerfile sets the same.
func settings() v1.Config {
	return v1.Config{
		Cmd:          []string{"oprc-pm"},
		Env:          []string{"PATH=/usr/bin", "OPRC_COMMAND=server"},
		User:         fmt.Sprintf("%d:%d", userID, userID),
		WorkingDir:   "/",
		Volumes:      map[string]struct{}{"/data": {}},
		ExposedPorts: map[string]struct{}{"8080/tcp": {}, "7000/tcp": {}, "7946/tcp": {}, "7946/udp": {}},
	}
}

// labels returns the OCI labels of the image.
func (r release) labels() map[string]string {
	const prefix = "org.opencontainers.image."
	labels := map[string]string{
		prefix + "title":       "oprc-pm",
		prefix + "description": "Package Manager of an Object-as-a-Service platform",
		prefix + "source":      "https://github.com/oprc/oprc-pm",
		prefix + "licenses":    "Apache-2.0",
		prefix + "version":     r.version,
		prefix + "created":     r.time.Format(time.RFC3339),
	}
	if r.revision != "" {
		labels[prefix+"revision"] = r.revision
	}
	return labels
}

// image builds the image of one binary, whose build info gives the platform. The layer is a file in
// dir, which a Dockerfile can also use.
func (r release) image(binary, dir string) (platformImage, error) {
	info, err := buildinfo.ReadFile(binary)
	if err != nil {
		return platformImage{}, err
	}
	result := platformImage{platform: platformOf(info)}
	bill, err := billOfMaterials(info, binary, r)
	if err != nil {
		return result, err
	}
	layerFile := filepath.Join(dir, result.platform.OS+"-"+result.platform.Architecture+".tar.gz")
	if err := writeLayer(layerFile, r.time, contents(binary, bill)); err != nil {
		return result, fmt.Errorf("write %s: %w", layerFile, err)
	}
	layer, err := tarball.LayerFromFile(layerFile, tarball.WithMediaType(types.OCILayer))
	if err != nil {
		return result, err
	}
	if result.size, err = layer.Size(); err != nil {
		return result, err
	}
	base := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	history := v1.History{Created: v1.Time{Time: r.time}, CreatedBy: "make image"}
	image, err := mutate.Append(base, mutate.Addendum{Layer: layer, History: history})
	if err != nil {
		return result, err
	}
	file, err := image.ConfigFile()
	if err != nil {
		return result, err
	}
	file = file.DeepCopy()
	file.OS, file.Architecture, file.Variant = result.platform.OS, result.platform.Architecture, result.platform.Variant
	file.Created = v1.Time{Time: r.time}
	file.Config = settings()
	file.Config.Labels = r.labels()
	result.Image, err = mutate.ConfigFile(image, file)
	return result, err
}

// platformOf returns the platform that a program was built for.
func platformOf(info *buildinfo.BuildInfo) v1.Platform {
	var p v1.Platform
	for _, setting := range info.Settings {
		switch setting.Key {
		case "GOOS":
			p.OS = setting.Value
		case "GOARCH":
			p.Architecture = setting.Value
		}
	}
	if p.Architecture == "arm64" {
		p.Variant = "v8"
	}
	return p
}

// index joins the images of all platforms under one name.
func (r release) index(images []platformImage) v1.ImageIndex {
	index := mutate.IndexMediaType(empty.Index, types.OCIImageIndex)
	for _, image := range images {
		platform := image.platform
		index = mutate.AppendManifests(index, mutate.IndexAddendum{Add: image, Descriptor: v1.Descriptor{Platform: &platform}})
	}
	annotated, ok := mutate.Annotations(index, r.labels()).(v1.ImageIndex)
	if !ok {
		panic("an annotated index is no index: " + strconv.Quote(r.version))
	}
	return annotated
}
