package scripts

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

const (
	// folder and extension match the platform's legacy package manager.
	folder    = "wasm-modules"
	extension = ".wasm"
)

// Modules is a directory of modules. It is safe for concurrent use, even by several processes.
type Modules struct{ dir string }

// NewModules returns the modules below a directory, which is created when the first module is
// stored.
func NewModules(dir string) Modules { return Modules{filepath.Join(dir, folder)} }

// IDOf returns the id of a module.
func IDOf(module []byte) string {
	sum := sha256.Sum256(module)
	return hex.EncodeToString(sum[:])
}

// IsID reports whether a text is a well-formed id.
func IsID(text string) bool {
	return len(text) == 2*sha256.Size && strings.Trim(text, "0123456789abcdef") == ""
}

func (m Modules) path(id string) string { return filepath.Join(m.dir, id+extension) }

// Read returns a module, or nil if it is missing or no longer matches its hash.
func (m Modules) Read(id string) ([]byte, error) {
	if !IsID(id) {
		return nil, nil
	}
	module, err := os.ReadFile(m.path(id))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("read a module: %w", err)
	case IDOf(module) != id:
		return nil, nil
	}
	return module, nil
}

// Keep stores a module and returns its id. The write is atomic, even across a crash.
func (m Modules) Keep(module []byte) (id string, err error) {
	id = IDOf(module)
	if present, err := m.Read(id); err == nil && present != nil {
		return id, nil
	}
	if err := os.MkdirAll(m.dir, 0o750); err != nil {
		return "", fmt.Errorf("store a module: %w", err)
	}
	file, err := os.CreateTemp(m.dir, ".new-*")
	if err != nil {
		return "", fmt.Errorf("store a module: %w", err)
	}
	_, err = file.Write(module)
	if err == nil {
		err = file.Sync()
	}
	err = errors.Join(err, file.Close())
	if err == nil {
		err = os.Rename(file.Name(), m.path(id))
	}
	if err != nil {
		return "", errors.Join(fmt.Errorf("store a module: %w", err), os.Remove(file.Name()))
	}
	return id, nil
}

// Sizes returns the sizes of all stored modules, by id.
func (m Modules) Sizes() (map[string]int64, error) {
	entries, err := os.ReadDir(m.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list modules: %w", err)
	}
	sizes := map[string]int64{}
	for _, entry := range entries {
		id, ok := strings.CutSuffix(entry.Name(), extension)
		if !ok || !IsID(id) {
			continue
		}
		if info, err := entry.Info(); err == nil {
			sizes[id] = info.Size()
		}
	}
	return sizes, nil
}
