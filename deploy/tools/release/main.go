// Command release makes what a release consists of from built binaries: an archive for each; for
// Linux a deb, an rpm and the list of what is in it, too; the charts, the image, the release
// notes, and the checksums of all.
//
// The same binaries, version and time give the same bytes.
package main

import (
	"crypto/sha256"
	"debug/buildinfo"
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

func main() {
	if err := run(os.Args[1:], os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}

// A release is made into the folder out from what is in the repository at top.
type release struct {
	top, out string
	// image is the folder that the command image has written to.
	image   string
	version version
	// time stands for every time in it.
	time time.Time
}

func run(args []string, out io.Writer) error {
	var r release
	flags := flag.NewFlagSet("release", flag.ContinueOnError)
	flags.StringVar(&r.top, "top", "", "the `DIRECTORY` of the repository")
	flags.StringVar(&r.out, "out", "", "the `DIRECTORY` for the release, which is emptied first")
	flags.StringVar(&r.image, "image", "", "the `DIRECTORY` with the image")
	tag := flags.String("version", "", "the `VERSION` that is released, as deploy/version prints it")
	seconds := flags.Int64("time", 0, "the time of everything in it, in `SECONDS` since 1970")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if r.top == "" || r.out == "" || r.image == "" || *tag == "" || flags.NArg() == 0 {
		return errors.New("use: release -top DIRECTORY -out DIRECTORY -image DIRECTORY -version VERSION -time SECONDS BINARY, one for each platform")
	}
	if !semantic.MatchString(*tag) {
		return fmt.Errorf("version %q has not the form of 1.2.3 or 1.2.3-rc.1", *tag)
	}
	r.version, r.time = version(*tag), time.Unix(*seconds, 0).UTC()
	if err := r.make(flags.Args()); err != nil {
		return err
	}
	return r.sum(out)
}

// make makes all but the checksums.
func (r release) make(binaries []string) error {
	if err := errors.Join(os.RemoveAll(r.out), os.MkdirAll(r.out, 0o755)); err != nil {
		return err
	}
	if err := r.writeNotes(); err != nil {
		return fmt.Errorf("copy the release notes: %w", err)
	}
	for _, binary := range binaries {
		if err := r.program(binary); err != nil {
			return fmt.Errorf("%s: %w", binary, err)
		}
	}
	if err := errors.Join(r.chart("oprc-pm", "deploy/chart"), r.chart("oprc-pm-crds", "deploy/crds")); err != nil {
		return fmt.Errorf("pack the charts: %w", err)
	}
	return r.copy(filepath.Join(r.image, "oprc-pm.tar"), "oprc-pm_"+string(r.version)+"_image.tar")
}

// program makes what there is of one binary: an archive and, for Linux, packages and a bill.
func (r release) program(binary string) error {
	p, err := platformOf(binary)
	if err == nil {
		err = r.archive(binary, p)
	}
	if err != nil || p.system != "linux" {
		return err
	}
	return errors.Join(r.bill(p.arch), r.pack("deb", binary, p.arch), r.pack("rpm", binary, p.arch))
}

// A platform is what a program was built for, in Go's names.
type platform struct{ system, arch string }

func platformOf(binary string) (platform, error) {
	info, err := buildinfo.ReadFile(binary)
	if err != nil {
		return platform{}, err
	}
	var p platform
	for _, s := range info.Settings {
		switch s.Key {
		case "GOOS":
			p.system = s.Value
		case "GOARCH":
			p.arch = s.Value
		}
	}
	return p, nil
}

func (r release) copy(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer func() { _ = in.Close() }() // only read
	out, err := os.Create(filepath.Join(r.out, to))
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Close())
}

// sumsName is the file with the checksums, for sha256sum -c.
const sumsName = "SHA256SUMS"

// sum writes the checksums of all files, and lists them.
func (r release) sum(out io.Writer) error {
	entries, err := os.ReadDir(r.out)
	if err != nil {
		return err
	}
	var sums strings.Builder
	for _, entry := range entries { // sorted
		data, err := os.ReadFile(filepath.Join(r.out, entry.Name()))
		if err != nil {
			return err
		}
		sum := sha256.Sum256(data)
		fmt.Fprintf(&sums, "%s  %s\n", hex.EncodeToString(sum[:]), entry.Name())
		_, _ = fmt.Fprintf(out, "%9.1f MB  %s\n", float64(len(data))/1e6, filepath.Join(r.out, entry.Name()))
	}
	return os.WriteFile(filepath.Join(r.out, sumsName), []byte(sums.String()), 0o644)
}

// version is a semantic one, as deploy/version prints it.
type version string

var semantic = regexp.MustCompile(`^v?[0-9]+\.[0-9]+\.[0-9]+([-+][0-9A-Za-z.+-]+)?$`)

// ofPackage orders as packages do: what comes before a release has a tilde.
func (v version) ofPackage() string {
	number, candidate, found := strings.Cut(v.ofChart(), "-")
	if !found {
		return number
	}
	return number + "~" + strings.ReplaceAll(candidate, "-", ".")
}

// ofChart is without the v of a git tag.
func (v version) ofChart() string { return strings.TrimPrefix(string(v), "v") }

// ofImage is the tag of the image: that may have no plus sign.
func (v version) ofImage() string { return strings.ReplaceAll(string(v), "+", "-") }
