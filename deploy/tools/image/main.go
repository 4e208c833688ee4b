// Command image builds the container image of oprc-pm from prebuilt binaries, one per platform,
// without a container engine. It writes an OCI archive, and can push the image to a registry.
//
// The same binaries, version, revision and time produce the same bytes.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := run(ctx, os.Args[1:], os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "image:", err)
		os.Exit(1)
	}
}

// options are the flags.
type options struct {
	release release
	out     string
	push    string
	field   bool
	ui      string
	max     int64
}

func run(ctx context.Context, args []string, out io.Writer) error {
	var o options
	flags := flag.NewFlagSet("image", flag.ContinueOnError)
	flags.StringVar(&o.release.version, "version", "dev", "the `VERSION` of the program; also the image's tag")
	flags.StringVar(&o.release.revision, "revision", "", "the commit that it was built from")
	seconds := flags.Int64("time", 0, "the time of everything in the image, in `SECONDS` since 1970")
	flags.StringVar(&o.out, "out", "", "the `DIRECTORY` for the archive and the layers")
	flags.StringVar(&o.push, "push", "", "send the image to this `NAME[:TAG]`, too")
	flags.BoolVar(&o.field, "field", false, "make the image for the chart of the platform's own package manager")
	flags.StringVar(&o.ui, "ui-from", "", "the `IMAGE` of that package manager, to take its web pages from")
	flags.Int64Var(&o.max, "max-bytes", 0, "fail where one platform's layer is larger, compressed; 0 is no limit")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if o.out == "" || flags.NArg() == 0 {
		return fmt.Errorf("use: image -out DIRECTORY [FLAGS] BINARY..., one binary for each platform")
	}
	o.release.time = time.Unix(*seconds, 0).UTC()
	return o.build(ctx, flags.Args(), out)
}

// build builds the image from the binaries and writes it to the requested destinations.
func (o options) build(ctx context.Context, binaries []string, out io.Writer) error {
	if err := os.MkdirAll(o.out, 0o755); err != nil {
		return err
	}
	var images []platformImage
	for _, binary := range binaries {
		image, err := o.platform(ctx, binary, out)
		if err != nil {
			return fmt.Errorf("%s: %w", binary, err)
		}
		images = append(images, image)
	}
	repository := "oprc-pm"
	if o.field {
		repository = "oprc-pm-field"
	}
	index := o.release.index(images)
	archive := filepath.Join(o.out, repository+".tar")
	if err := writeArchive(archive, repository, o.release, index, images); err != nil {
		return fmt.Errorf("write %s: %w", archive, err)
	}
	digest, err := index.Digest()
	if err != nil {
		return err
	}
	_, _ = fmt.Fprintf(out, "%s  %s:%s  %s\n", archive, repository, tagOf(o.release.version), digest)
	if o.push == "" {
		return nil
	}
	return o.send(ctx, index, digest, out)
}

// platform builds the image of one binary.
func (o options) platform(ctx context.Context, binary string, out io.Writer) (platformImage, error) {
	image, err := o.release.image(binary, o.out)
	if err != nil {
		return image, err
	}
	if o.max > 0 && image.size > o.max {
		return image, fmt.Errorf("the layer has %d bytes, more than %d", image.size, o.max)
	}
	_, _ = fmt.Fprintf(out, "%s  %.1f MB\n", image.platform, float64(image.size)/1e6)
	if !o.field {
		return image, nil
	}
	var theirs v1.Image
	if o.ui != "" {
		ref, err := name.ParseReference(o.ui)
		if err != nil {
			return image, err
		}
		if theirs, err = remote.Image(ref, remote.WithContext(ctx), remote.WithPlatform(image.platform), remote.WithAuthFromKeychain(authn.DefaultKeychain)); err != nil {
			return image, fmt.Errorf("get the web pages: %w", err)
		}
	}
	image.Image, err = o.release.fieldImage(image.Image, theirs)
	return image, err
}

func (o options) send(ctx context.Context, index v1.ImageIndex, digest v1.Hash, out io.Writer) error {
	target := o.push
	if !strings.Contains(target[strings.LastIndex(target, "/")+1:], ":") {
		target += ":" + tagOf(o.release.version)
	}
	ref, err := name.ParseReference(target)
	if err != nil {
		return err
	}
	if err := remote.WriteIndex(ref, index, remote.WithContext(ctx), remote.WithAuthFromKeychain(authn.DefaultKeychain)); err != nil {
		return fmt.Errorf("send to %s: %w", ref, err)
	}
	_, _ = fmt.Fprintf(out, "sent  %s@%s\n", ref, digest)
	return nil
}

// tagOf turns a version into a tag. Semantic versions may contain a plus sign, but tags may not.
func tagOf(version string) string { return strings.ReplaceAll(version, "+", "-") }
