package modules

import (
	"errors"
	"io"
	"os"
	"strings"
	"testing"
	"testing/iotest"
)

// zeros is an endless module.
type zeros struct{}

func (zeros) Read(p []byte) (int, error) {
	clear(p)
	return len(p), nil
}

// TestFolder keeps modules by their hash, and does not give away one that is damaged.
func TestFolder(t *testing.T) {
	t.Parallel()
	f := FolderUnder(t.TempDir() + "/new")
	if sizes, err := f.Sizes(); err != nil || len(sizes) > 0 {
		t.Errorf("before the first: %v, %v", sizes, err)
	}
	id := IDOf([]byte("module"))
	for range 2 {
		if got, err := f.PutBytes([]byte("module")); err != nil || got != id || !IsID(id) {
			t.Fatalf("kept as %q, %v", got, err)
		}
	}
	if sizes, err := f.Sizes(); err != nil || len(sizes) != 1 || sizes[id] != 6 {
		t.Errorf("there are %v, %v", sizes, err)
	}
	file, size, err := f.Open(id)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if module, err := io.ReadAll(file); err != nil || string(module) != "module" || size != 6 {
		t.Errorf("read %q of %d bytes, %v", module, size, err)
	}
	for _, none := range []string{"", "../" + id, IDOf(nil)} {
		if _, _, err := f.Open(none); !errors.Is(err, ErrMissing) {
			t.Errorf("%q: got %v, want %v", none, err, ErrMissing)
		}
	}
	if err := os.WriteFile(f.path(id), []byte("modulo"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, _, err := f.Open(id); !errors.Is(err, ErrDamaged) || f.Has(id) {
		t.Errorf("got %v, want %v", err, ErrDamaged)
	}
	if _, err := f.PutBytes([]byte("module")); err != nil || !f.Has(id) {
		t.Errorf("the damaged file was not replaced: %v", err)
	}
}

// TestFailedPutLeavesNothing covers wrong content, a reader that fails, and one that never ends.
func TestFailedPutLeavesNothing(t *testing.T) {
	t.Parallel()
	f, id := NewFolder(t.TempDir()), IDOf([]byte("module"))
	if _, err := f.Put(id, strings.NewReader("other")); !errors.As(err, new(*MismatchError)) {
		t.Errorf("got %v, want a mismatch", err)
	}
	if _, err := f.Put(id, io.MultiReader(strings.NewReader("module"), iotest.ErrReader(io.ErrClosedPipe))); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("got %v, want %v", err, io.ErrClosedPipe)
	}
	if _, err := f.Put(id, zeros{}); !errors.Is(err, ErrTooLarge) {
		t.Errorf("got %v, want %v", err, ErrTooLarge)
	}
	if left, err := os.ReadDir(f.dir); err != nil || len(left) > 0 {
		t.Errorf("left %v, %v", left, err)
	}
}
