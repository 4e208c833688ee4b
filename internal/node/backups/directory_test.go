package backups

import (
	"io"
	"os"
	"path/filepath"
	"testing"
)

func TestOnlyChangesAreOpenToTheGroup(t *testing.T) {
	root := filepath.Join(t.TempDir(), "new")
	for _, folder := range []string{"changes/till/default", "objects/changes/default"} {
		if err := NewDirectory(root).Folder(folder).Put(t.Context(), "file", 0, func(io.Writer) error { return nil }); err != nil {
			t.Fatal(err)
		}
	}
	unmasked := filepath.Join(t.TempDir(), "unmasked")
	if err := os.Mkdir(unmasked, 0o750); err != nil {
		t.Fatal(err)
	}
	modeOf := func(path string) os.FileMode {
		info, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		return info.Mode().Perm()
	}
	for name, want := range map[string]os.FileMode{
		".": 0o700, "changes": 0o750, "changes/till/default": 0o750, "changes/till/default/file": 0o640,
		"objects": 0o700, "objects/changes/default": 0o700, "objects/changes/default/file": 0o600,
	} {
		if got, want := modeOf(filepath.Join(root, name)), want&modeOf(unmasked); got != want {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}
