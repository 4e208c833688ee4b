//go:build !linux

package guard

import (
	"errors"
	"os"
)

func fileSystemOf(string) (fileSystem, error) { return fileSystem{}, errors.ErrUnsupported }
func mark(*os.File, bool) error               { return errors.ErrUnsupported }
func requireMark(*os.File) error              { return errors.ErrUnsupported }
