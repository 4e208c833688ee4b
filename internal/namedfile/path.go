package namedfile

import (
	"path/filepath"
	"slices"
	"strings"
)

// filepath.Clean and Join remove ".." as text. After a symbolic link to a directory, that gives another
// file than the one that the system opens.

// In returns the path of name in a directory. It leaves every ".." to the system.
func In(dir, name string) string {
	path := name
	if dir != "" {
		path = strings.TrimSuffix(dir, string(filepath.Separator)) + string(filepath.Separator) + name
	}
	if slices.Contains(strings.Split(filepath.ToSlash(path), "/"), "..") {
		return path
	}
	return filepath.Clean(path)
}

// Beside is In for the directory of a file.
func Beside(file, name string) string {
	dir, _ := filepath.Split(file)
	return In(dir, name)
}
