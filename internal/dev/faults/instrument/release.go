package instrument

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// BuildRelease builds the program of an earlier commit into a file, as it was shipped.
func BuildRelease(ctx context.Context, into, commit string) (err error) {
	root, err := moduleRoot()
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "oprc-pm-release-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	archive := filepath.Join(dir, "source.tar")
	source := filepath.Join(dir, "source")
	if err := os.Mkdir(source, 0o700); err != nil {
		return err
	}
	for _, step := range [][]string{
		{"git", "-C", root, "archive", "--output", archive, commit},
		{"tar", "-x", "-C", source, "-f", archive},
		{"go", "-C", source, "build", "-trimpath", "-o", into, program},
	} {
		cmd := exec.CommandContext(ctx, step[0], step[1:]...)
		cmd.Env = append(cmd.Environ(), "CGO_ENABLED=0")
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("build release %s: %s: %w\n%s", commit, step[0], err, bytes.TrimSpace(out))
		}
	}
	return nil
}

// BuildEtcd builds the version of etcd that this module's tests use, and writes it to a file.
func BuildEtcd(ctx context.Context, into string) error {
	if _, err := run(ctx, "build", "-trimpath", "-o", into, "go.etcd.io/etcd/server/v3"); err != nil {
		return fmt.Errorf("build etcd: %w", err)
	}
	return nil
}
