package admin

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/classes/modules"
)

// The image has neither a shell nor tar, so kubectl cp can't put files into a node's pod. A backup and its
// modules get there as one tar archive, on the standard input of kubectl exec.

// archiveHint says how to make such an archive.
const archiveHint = "tar -cf - FILE FILE.modules makes one"

// restoreArchive restores the backup in the tar archive on standard input.
func (p commands) restoreArchive(ctx context.Context, force, yes bool) (err error) {
	if force && !yes {
		return cli.Usagef("standard input carries the archive, so it can't confirm --force: add --yes")
	}
	dir, err := os.MkdirTemp(p.Getenv("TMPDIR"), "oprc-pm-restore-")
	if err != nil {
		return fmt.Errorf("create a temporary folder (see TMPDIR): %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	file, err := unpackBackup(p.In, dir)
	if err != nil {
		return err
	}
	return p.snapshotRestore(ctx, file, "the archive", force, yes)
}

// unpackBackup writes the backup and the modules in a tar archive into dir, and returns the backup's
// path. No name from the archive becomes a path.
func unpackBackup(archive io.Reader, dir string) (string, error) {
	file, found := filepath.Join(dir, "backup"), ""
	entries := tar.NewReader(archive)
	for {
		entry, err := entries.Next()
		switch {
		case errors.Is(err, io.EOF) && found != "":
			return file, nil
		case errors.Is(err, io.EOF):
			return "", cli.Usagef("standard input has no tar archive with a backup; %s", archiveHint)
		case err != nil:
			return "", cli.Usagef("standard input is not a whole tar archive (%v); %s", err, archiveHint)
		}
		name := path.Base(entry.Name)
		switch id, isWasm := strings.CutSuffix(name, ".wasm"); {
		case entry.Typeflag != tar.TypeReg, strings.HasPrefix(name, "."): // macOS adds ._NAME to each file
		case isWasm && modules.IsID(id):
			err = writeNew(filepath.Join(moduleFoldersOf(file)[0], name), entries)
		case found != "":
			return "", cli.Usagef("the archive has both %s and %s, but must have one backup and its modules; %s", found, entry.Name, archiveHint)
		default:
			found, err = entry.Name, writeNew(file, entries)
		}
		if errors.Is(err, io.ErrUnexpectedEOF) {
			return "", cli.Usagef("the archive ends in the middle of %s", entry.Name)
		} else if err != nil {
			return "", fmt.Errorf("copy %s to a temporary file (see TMPDIR): %w", entry.Name, err)
		}
	}
}

// writeNew writes a private file, and creates its folder.
func writeNew(file string, content io.Reader) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	out, err := os.Create(file)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, content)
	return errors.Join(err, out.Close())
}
