package destination

import (
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"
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

func TestDirectoryKeepsStrangers(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, name := range []string{"notes.txt", "oprc-x.backup", "oprc-c-20260101T000000Z-1.backup.partial", "oprc-c-20200101T000000Z-1.backup.partial", "oprc-c-20200101T000000Z-1.backup.ABCDEFGH.partial"} {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	long := time.Now().Add(-2 * stalePartial)
	for _, writer := range []string{"", ".ABCDEFGH"} {
		if err := os.Chtimes(filepath.Join(dir, "oprc-c-20200101T000000Z-1.backup"+writer+".partial"), long, long); err != nil {
			t.Fatal(err)
		}
	}
	if files, err := NewDirectory(dir).List(t.Context()); err != nil || len(files) != 0 {
		t.Errorf("list: %v, %v, want nothing", files, err)
	}
	left, err := os.ReadDir(dir)
	if err != nil || len(left) != 3 {
		t.Errorf("left: %v, %v, want all but what was half written long ago", left, err)
	}
}
