package bolt

import "github.com/oprc/oprc-pm/storage"

// HoldDigest returns a function that later reports the digest of the current state.
func (db *DB) HoldDigest() (tell func() (storage.Digest, error)) {
	s := db.acquire()
	return func() (storage.Digest, error) {
		defer s.base.release()
		return s.digest()
	}
}

// Behind reports whether the file lacks something that was written.
func (db *DB) Behind() bool {
	s := db.acquire()
	if s == nil {
		return false
	}
	defer s.base.release()
	return s.dirty() || s.frozen != nil
}
