package backup

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/oprc/oprc-pm/storage"
)

const (
	magic = "OPRCBKUP"
	// Version is the newest version that this release reads. A backup is written with the format of
	// its state.
	Version = storage.BackupFormat
	// maxHeader bounds the header, in bytes.
	maxHeader = 64 << 10
	// maxKey and maxValue limit a pair, in bytes. They are far above what any rule allows.
	maxKey, maxValue = 64 << 10, 64 << 20
)

// Header describes the content of a backup.
type Header struct {
	// Format is the format of the state.
	Format    int       `json:"format"`
	CreatedAt time.Time `json:"created_at"`
	// ClusterID identifies the cluster that was backed up.
	ClusterID string `json:"cluster_id"`
	// Node, Release and Driver identify the backup's creator.
	Node    string `json:"node"`
	Release string `json:"release"`
	Driver  string `json:"driver"`
	// ModuleURL is where that control plane served its own modules. Backups up to release 0.8 lack it.
	ModuleURL string `json:"module_url,omitempty"`
	// Index of the state, and the term of the newest leader at that time.
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
	// TermBase is what that cluster adds to terms for CRMs (storage.TermBase).
	TermBase uint64 `json:"term_base"`
	// Digest covers all pairs; ContentDigest leaves out the cluster's own keys.
	Digest        string `json:"digest"`
	ContentDigest string `json:"content_digest"`
	// Keys is the number of pairs; Bytes is the total size of their keys and values.
	Keys  uint64 `json:"keys"`
	Bytes uint64 `json:"bytes"`
	// Documents counts the user-visible documents, by kind.
	Documents map[string]uint64 `json:"documents"`
}

// DamagedError explains why a file is damaged, or is not a backup.
type DamagedError struct{ Reason string }

func (e *DamagedError) Error() string { return "the backup is damaged: " + e.Reason }

// VersionError means that a backup is from a newer release.
type VersionError struct{ Version int }

func (e *VersionError) Error() string {
	return fmt.Sprintf("the backup has version %d, this release reads versions up to %d", e.Version, Version)
}

// Refused reports whether an error is about the backup itself: it is damaged, or from a newer
// release. Any other error is a failure to read it.
func Refused(err error) bool {
	var damage *DamagedError
	var version *VersionError
	return errors.As(err, &damage) || errors.As(err, &version)
}

func damaged(format string, args ...any) error {
	return &DamagedError{Reason: fmt.Sprintf(format, args...)}
}

func writeHeader(w io.Writer, h Header) error {
	b, err := json.Marshal(h)
	if err != nil {
		return fmt.Errorf("encode header: %w", err)
	}
	head := append([]byte(magic), byte(h.Format))
	head = binary.BigEndian.AppendUint32(head, uint32(len(b)))
	if _, err := w.Write(append(head, b...)); err != nil {
		return fmt.Errorf("write header: %w", err)
	}
	return nil
}

// ErrNoBackup is for a file that does not start like a backup.
var ErrNoBackup = errors.New("it is not a backup")

// ReadHeader returns a file's header. It neither reads nor checks the rest of the file.
func ReadHeader(r io.Reader) (Header, error) {
	in := bufio.NewReader(r)
	if begin, err := in.Peek(len(magic)); string(begin) != magic && (err == nil || errors.Is(err, io.EOF)) {
		return Header{}, ErrNoBackup
	}
	return readHeader(in)
}

func readHeader(r io.Reader) (Header, error) {
	head := make([]byte, len(magic)+1+4)
	if _, err := io.ReadFull(r, head); err != nil {
		return Header{}, cut(err, "the header")
	}
	if string(head[:len(magic)]) != magic {
		return Header{}, damaged("it does not begin as a backup does")
	}
	if version := head[len(magic)]; version < storage.FirstFormat || version > Version {
		return Header{}, &VersionError{Version: int(version)}
	}
	size := binary.BigEndian.Uint32(head[len(magic)+1:])
	if size > maxHeader {
		return Header{}, damaged("a header of %d bytes", size)
	}
	text := make([]byte, size)
	if _, err := io.ReadFull(r, text); err != nil {
		return Header{}, cut(err, "the header")
	}
	var h Header
	if err := json.Unmarshal(text, &h); err != nil {
		return Header{}, damaged("its header cannot be read: %v", err)
	}
	return h, nil
}

// cut distinguishes a truncated file from a read error.
func cut(err error, where string) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return damaged("it ends within %s", where)
	}
	return fmt.Errorf("read %s: %w", where, err)
}
