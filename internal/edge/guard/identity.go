package guard

import (
	"cmp"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// idName is the file with the id of the volume. It is stored beside the objects, so a copy of the volume has the same
// id.
const idName = ".oprc-pm-volume"

// identify returns the id of a volume, and creates one if the volume has none. A PersistentVolumeClaim keeps its name
// when its disk is lost and replaced by an empty one, so only a new id reveals that the data is gone. The id is synced
// to disk before it is returned, because a power cut could otherwise erase it, which would look like a lost disk.
func identify(dir string) (string, error) {
	path := filepath.Join(dir, idName)
	id, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(id) == 0 { // a full disk leaves an empty file
		id = []byte(rand.Text())
		err = os.WriteFile(path, id, 0o644) //nolint:gosec // the next guard may run as another user
	}
	if err = cmp.Or(err, withFile(path, (*os.File).Sync), withFile(dir, (*os.File).Sync)); err != nil {
		return "", err
	}
	return string(id), nil
}
