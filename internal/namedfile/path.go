package namedfile

import (
	"path/filepath"
	"slices"
	"strings"
)

// The functions here avoid filepath.Clean and filepath.Join on paths that contain "..", because both remove ".."
// lexically. If ".." follows a symbolic link to a directory, the result is a different file than the one that the
// operating system would open.

// Join returns the path of name in a directory. Unlike filepath.Join, it keeps every ".." for the operating system to
// resolve.
func Join(dir, name string) string {
	path := name
	if dir != "" {
		path = strings.TrimSuffix(dir, string(filepath.Separator)) + string(filepath.Separator) + name
	}
	if slices.Contains(strings.Split(filepath.ToSlash(path), "/"), "..") {
		return path
	}
	return filepath.Clean(path)
}

// Sibling returns the path of name in the directory that holds file. Like Join, it keeps every "..".
func Sibling(file, name string) string {
	dir, _ := filepath.Split(file)
	return Join(dir, name)
}
