package destination

import (
	"fmt"
	"regexp"
	"strconv"
	"time"

	"github.com/oprc/oprc-pm/storage/backup"
)

// File is a backup at a destination.
type File struct {
	Name string
	Size int64
	// These fields are parsed from the name, and are zero if the name does not have them.
	ClusterID string
	CreatedAt time.Time
	Index     uint64
	Mark      Mark
}

// Mark ends the name of a backup that nobody has asked for. Retention counts the backups of each mark
// separately, so that frequent ones never push out a month of nightly ones.
type Mark string

// The marks. MarkHourly is for the default schedule, and MarkRevocation for a backup that follows a revocation.
const (
	// Unmarked backups are those of a written schedule, and those on request.
	Unmarked       Mark = ""
	MarkHourly     Mark = "-hourly"
	MarkRevocation Mark = "-revocation"
)

const (
	// NameTime is the layout of the time in a name.
	NameTime = "20060102T150405Z"
	// fileSuffix is the suffix of backup file names.
	fileSuffix = ".backup"
	// ExportSuffix ends the name of a backup of objects, which begins with a time and a dash.
	ExportSuffix = ".jsonl.gz"
)

var namePattern = regexp.MustCompile(`^oprc-([0-9A-Za-z]{1,64})-(\d{8}T\d{6}Z)-(\d{1,20})(-hourly|-revocation)?\.backup$`)

// FileName returns the file name for a backup of a control plane.
func FileName(clusterID string, h backup.Header, kind Mark) string {
	return fmt.Sprintf("oprc-%s-%s-%d%s.backup", clusterID, h.CreatedAt.UTC().Format(NameTime), h.Index, kind)
}

// ParseName parses a file name. ok is false if it is not the name of a backup.
func ParseName(name string, size int64) (f File, ok bool) {
	m := namePattern.FindStringSubmatch(name)
	if m == nil {
		return f, false
	}
	at, err := time.Parse(NameTime, m[2])
	if err != nil {
		return f, false
	}
	index, err := strconv.ParseUint(m[3], 10, 64)
	if err != nil {
		return f, false
	}
	return File{Name: name, Size: size, ClusterID: m[1], CreatedAt: at, Index: index, Mark: Mark(m[4])}, true
}

// anyFile returns a File for any name, even one that cannot be parsed.
func anyFile(name string, size int64) File {
	if f, ok := ParseName(name, size); ok {
		return f
	}
	return File{Name: name, Size: size}
}

// NewestFirst orders files by their time and index, for slices.SortFunc.
func NewestFirst(a, b File) int {
	if c := b.CreatedAt.Compare(a.CreatedAt); c != 0 {
		return c
	}
	switch {
	case a.Index > b.Index:
		return -1
	case a.Index < b.Index:
		return 1
	}
	return 0
}
