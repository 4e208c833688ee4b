package main

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
)

// A file goes into an archive.
type file struct {
	name string
	mode int64
	data []byte
	// link, if not "", is where a symbolic link leads that has this name.
	link string
}

// read takes a file of the repository.
func (r release) read(source, name string) (file, error) {
	source = filepath.Join(r.top, source)
	info, err := os.Stat(source)
	if err != nil {
		return file{}, err
	}
	mode := int64(0o644)
	if info.Mode()&0o100 != 0 {
		mode = 0o755
	}
	data, err := os.ReadFile(source)
	return file{name: name, mode: mode, data: data}, err
}

// folder takes all files of a folder of the repository but the Go sources.
func (r release) folder(source, name string) ([]file, error) {
	var files []file
	top := filepath.Join(r.top, source)
	err := filepath.WalkDir(top, func(at string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || filepath.Ext(at) == ".go" {
			return err
		}
		inside, err := filepath.Rel(top, at)
		if err != nil {
			return err
		}
		f, err := r.read(filepath.Join(source, inside), path.Join(name, filepath.ToSlash(inside)))
		files = append(files, f)
		return err
	})
	return files, err
}

// notes are the release notes. They keep their path in an archive, because the manual links to it.
const notes = "deploy/release-notes.md"

// documents are what goes along with the program in an archive, beside the folders that the
// README speaks of.
var (
	documents = map[string]string{
		"LICENSE": "LICENSE", "README.md": "README.md", "CONTRIBUTING.md": "CONTRIBUTING.md", "SECURITY.md": "SECURITY.md", "deploy/config/reference.yaml": "reference.yaml",
		"deploy/package/config.yaml": "config.yaml", "deploy/package/oprc-pm.service": "oprc-pm.service", notes: notes,
	}
	folders = []string{"deploy/chart", "deploy/config", "deploy/crds", "deploy/examples", "deploy/local", "docs"}
)

// archive is for machines without a package manager.
func (r release) archive(binary string, p platform) error {
	program, err := os.ReadFile(binary)
	if err != nil {
		return err
	}
	name := fmt.Sprintf("oprc-pm_%s_%s_%s", r.version, p.system, p.arch)
	// The second name is that of the README's commands.
	files := []file{{name: path.Join(name, "oprc-pm"), mode: 0o755, data: program}, {name: path.Join(name, "bin/oprc-pm"), link: "../oprc-pm"}}
	for _, source := range sorted(documents) {
		f, err := r.read(source, path.Join(name, documents[source]))
		if err != nil {
			return err
		}
		files = append(files, f)
	}
	for _, source := range folders {
		more, err := r.folder(source, path.Join(name, source))
		if err != nil {
			return err
		}
		files = append(files, more...)
	}
	return r.write(name+".tar.gz", files)
}

// versions are the lines of a Chart.yaml that the release sets.
var versions = regexp.MustCompile(`(?m)^(version|appVersion): .*$`)

// chart is for helm install: one of a name, and its folder.
func (r release) chart(chart, source string) error {
	files, err := r.folder(source, chart)
	if err != nil {
		return err
	}
	set := map[string]string{"version": r.version.ofChart(), "appVersion": r.version.ofImage()}
	for i, f := range files {
		if f.name != path.Join(chart, "Chart.yaml") {
			continue
		}
		files[i].data = versions.ReplaceAllFunc(f.data, func(line []byte) []byte {
			key := string(versions.FindSubmatch(line)[1])
			return fmt.Appendf(nil, "%s: %q", key, set[key])
		})
	}
	return r.write(chart+"-"+r.version.ofChart()+".tgz", files)
}

// bill takes the list of what is in the program out of the image, which has it, too.
func (r release) bill(arch string) error {
	const name = "usr/share/sbom/oprc-pm.cdx.json"
	in, err := os.Open(filepath.Join(r.image, "linux-"+arch+".tar.gz"))
	if err != nil {
		return err
	}
	defer func() { _ = in.Close() }() // only read
	unzipped, err := gzip.NewReader(in)
	if err != nil {
		return err
	}
	for files := tar.NewReader(unzipped); ; {
		header, err := files.Next()
		if err != nil {
			return fmt.Errorf("find %s in the image: %w", name, err)
		}
		if header.Name != name {
			continue
		}
		data, err := io.ReadAll(files)
		if err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(r.out, fmt.Sprintf("oprc-pm_%s_linux_%s.cdx.json", r.version, arch)), data, 0o644)
	}
}

// write makes a compressed archive of files.
func (r release) write(name string, files []file) error {
	out, err := os.Create(filepath.Join(r.out, name))
	if err != nil {
		return err
	}
	zipped := gzip.NewWriter(out)
	archive := tar.NewWriter(zipped)
	for _, f := range files {
		header := &tar.Header{Name: f.name, Mode: f.mode, Size: int64(len(f.data)), ModTime: r.time, Format: tar.FormatPAX}
		if f.link != "" {
			header.Typeflag, header.Linkname, header.Mode = tar.TypeSymlink, f.link, 0o777
		}
		if err = archive.WriteHeader(header); err == nil {
			_, err = archive.Write(f.data)
		}
		if err != nil {
			break
		}
	}
	return errors.Join(err, archive.Close(), zipped.Close(), out.Close())
}
