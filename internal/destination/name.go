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
	Trigger   Trigger
}

// Trigger says what caused a backup. Its value is a suffix of the file name. When old backups are removed, those of
// each trigger are counted separately, so that frequent automatic backups never displace a month of nightly ones.
type Trigger string

// The triggers. TriggerHourly is for backups on the default schedule. TriggerRevocation is for the backup that is made
// after somebody's access has been revoked.
const (
	// TriggerExplicit is for backups that a user asked for, either directly or with a configured schedule.
	TriggerExplicit   Trigger = ""
	TriggerHourly     Trigger = "-hourly"
	TriggerRevocation Trigger = "-revocation"
)

const (
	// NameTimeLayout is the layout of the timestamp in a backup's file name.
	NameTimeLayout = "20060102T150405Z"
	// fileSuffix is the suffix of backup file names.
	fileSuffix = ".backup"
	// ExportSuffix is the file name suffix of a backup of objects. Such a name begins with a timestamp and a dash.
	ExportSuffix = ".jsonl.gz"
)

var namePattern = regexp.MustCompile(`^oprc-([0-9A-Za-z]{1,64})-(\d{8}T\d{6}Z)-(\d{1,20})(-hourly|-revocation)?\.backup$`)

// FileName returns the file name for a backup of a control plane.
func FileName(clusterID string, h backup.Header, kind Trigger) string {
	return fmt.Sprintf("oprc-%s-%s-%d%s.backup", clusterID, h.CreatedAt.UTC().Format(NameTimeLayout), h.Index, kind)
}

// ParseName parses a file name. ok is false if it is not the name of a backup.
func ParseName(name string, size int64) (f File, ok bool) {
	m := namePattern.FindStringSubmatch(name)
	if m == nil {
		return f, false
	}
	at, err := time.Parse(NameTimeLayout, m[2])
	if err != nil {
		return f, false
	}
	index, err := strconv.ParseUint(m[3], 10, 64)
	if err != nil {
		return f, false
	}
	return File{Name: name, Size: size, ClusterID: m[1], CreatedAt: at, Index: index, Trigger: Trigger(m[4])}, true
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
