package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"time"

	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// A file is an entry of a layer; one whose name ends in a slash is a directory.
type file struct {
	name string
	mode int64
	// owner is user and group.
	owner int
	// The content is data, or that of the file at source.
	data   []byte
	source string
}

// contents returns the files of the image: the program, the files that define its user and its
// trusted authorities, and the two directories that it writes to if nothing is mounted.
func contents(binary string, bill []byte) []file {
	users := fmt.Sprintf("root:x:0:0:root:/:/sbin/nologin\noprc-pm:x:%d:%d:oprc-pm:/data:/sbin/nologin\n", userID, userID)
	groups := fmt.Sprintf("root:x:0:\noprc-pm:x:%d:\n", userID)
	return []file{
		{name: "data/", mode: 0o700, owner: userID},
		{name: "etc/group", mode: 0o644, data: []byte(groups)},
		{name: "etc/passwd", mode: 0o644, data: []byte(users)},
		{name: "etc/ssl/certs/ca-certificates.crt", mode: 0o644, data: authorities()},
		{name: "tmp/", mode: 0o1777},
		{name: "usr/bin/oprc-pm", mode: 0o755, source: binary},
		{name: "usr/share/sbom/oprc-pm.cdx.json", mode: 0o644, data: bill},
	}
}

// authorities returns the public certificate authorities that browsers trust unconditionally. A
// certificate file cannot express conditions.
func authorities() []byte {
	var b bytes.Buffer
	for root := range bundle.Roots() {
		if root.Constraint == nil {
			b.Write(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate}))
		}
	}
	return b.Bytes()
}

// writeLayer writes files, and the directories above them, as a compressed archive.
func writeLayer(target string, at time.Time, files []file) error {
	out, err := os.Create(target)
	if err != nil {
		return err
	}
	compressed, err := gzip.NewWriterLevel(out, gzip.BestCompression)
	if err != nil {
		return errors.Join(err, out.Close())
	}
	archive := tar.NewWriter(compressed)
	err = addFiles(archive, at, files)
	return errors.Join(err, archive.Close(), compressed.Close(), out.Close())
}

func addFiles(archive *tar.Writer, at time.Time, files []file) error {
	there := map[string]bool{".": true}
	for _, f := range files {
		if err := addAbove(archive, at, path.Dir(path.Clean(f.name)), there); err != nil {
			return err
		}
		there[path.Clean(f.name)] = true
		if err := f.add(archive, at); err != nil {
			return fmt.Errorf("%s: %w", f.name, err)
		}
	}
	return nil
}

// addAbove adds a directory and its parents, unless they are already in the archive.
func addAbove(archive *tar.Writer, at time.Time, dir string, there map[string]bool) error {
	if there[dir] {
		return nil
	}
	if err := addAbove(archive, at, path.Dir(dir), there); err != nil {
		return err
	}
	there[dir] = true
	return file{name: dir + "/", mode: 0o755}.add(archive, at)
}

func (f file) add(archive *tar.Writer, at time.Time) error {
	header := &tar.Header{Name: f.name, Mode: f.mode, Uid: f.owner, Gid: f.owner, ModTime: at, Typeflag: tar.TypeReg, Format: tar.FormatPAX}
	if f.name[len(f.name)-1] == '/' {
		header.Typeflag = tar.TypeDir
		return archive.WriteHeader(header)
	}
	if f.source == "" {
		header.Size = int64(len(f.data))
		if err := archive.WriteHeader(header); err != nil {
			return err
		}
		_, err := archive.Write(f.data)
		return err
	}
	in, err := os.Open(f.source)
	if err != nil {
		return err
	}
	defer func() { _ = in.Close() }() // only read
	info, err := in.Stat()
	if err != nil {
		return err
	}
	header.Size = info.Size()
	if err := archive.WriteHeader(header); err != nil {
		return err
	}
	_, err = io.Copy(archive, in)
	return err
}
