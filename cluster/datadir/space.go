package datadir

import (
	"fmt"
	"syscall"

	wal "github.com/hashicorp/raft-wal"
)

// Space is the space on a disk, in bytes.
type Space struct{ Free, Total uint64 }

// SpaceOf asks the operating system. Space that is reserved for the superuser does not count as
// free.
func SpaceOf(path string) (Space, error) {
	var st syscall.Statfs_t
	if err := syscall.Statfs(path, &st); err != nil {
		return Space{}, fmt.Errorf("look at free space: %w", err)
	}
	size := uint64(st.Bsize) //nolint:gosec // never negative; its type differs among systems
	return Space{Free: st.Bavail * size, Total: st.Blocks * size}, nil
}

// A log needs at least two segments: the current one, and the space for the next. On a small disk
// the segments are smaller, so that they use 1/32 of it.
const (
	leastSegmentBytes = 4 << 20
	segmentShare      = 64
)

// segmentSize is the size of new segments of the log.
func (d *Dir) segmentSize() int {
	if d.segmentBytes > 0 {
		return d.segmentBytes
	}
	space, err := SpaceOf(d.Path)
	if err != nil {
		return wal.DefaultSegmentSize
	}
	return segmentSizeOn(space.Total)
}

func segmentSizeOn(total uint64) int {
	const mib = 1 << 20
	return int(min(max(total/segmentShare/mib*mib, leastSegmentBytes), uint64(wal.DefaultSegmentSize))) //nolint:gosec // at most 64 MiB
}
