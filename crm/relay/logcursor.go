package relay

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// logPosition identifies the last log line of a pod that a client has received. A timestamp alone is not enough:
// container runtimes give several lines the same timestamp, and they stamp stdout and stderr separately, so timestamps
// can go back a little.
type logPosition struct {
	time time.Time
	// text is the checksum of the line. count says how many lines up to here have this time and
	// text.
	text, count uint32
}

// logOverlap is how much older a line's timestamp may be than the timestamp of a line before it.
const logOverlap = 2 * time.Second

// endOf returns the position of the last line.
func endOf(lines []model.LogLine) logPosition {
	last := lines[len(lines)-1]
	p := logPosition{time: last.Time, text: crc32.ChecksumIEEE([]byte(last.Text))}
	for _, line := range lines {
		if p.matches(line) {
			p.count++
		}
	}
	return p
}

func (p logPosition) matches(line model.LogLine) bool {
	return line.Time.Equal(p.time) && crc32.ChecksumIEEE([]byte(line.Text)) == p.text
}

// rest returns the lines after the position. If the position is not among the lines, it returns
// them all, and false.
func (p logPosition) rest(lines []model.LogLine) (rest []model.LogLine, found bool) {
	// Look for the count-th line with this time and text. The limit on lines may have cut off some of these duplicates;
	// the last remaining duplicate is then used.
	rest, left := lines, p.count
	for i := 0; i < len(lines) && left > 0; i++ {
		if p.matches(lines[i]) {
			rest, found, left = lines[i+1:], true, left-1
		}
	}
	return rest, found
}

// logCursor holds the position of each pod, by podLog.key. The client keeps the cursor, so any node
// can serve the next request.
//
// It is encoded as pairs of numbers. Each pod has two: (key, time) and (^key, detailBit | count<<32 | text).
type logCursor map[uint64]logPosition

const (
	cursorPairBytes = 16
	detailBit       = 1 << 63
)

// encode returns the cursor as text, which must fit into a query parameter. It includes the positions of the given
// pods. It also keeps the newest positions of up to model.MaxLogPods other pods, because such a pod may be missing only
// while its cluster does not answer.
func (c logCursor) encode(pods []*podLog) string {
	var raw []byte
	others := 0
	for _, key := range slices.SortedFunc(maps.Keys(c), func(a, b uint64) int { return c[b].time.Compare(c[a].time) }) {
		if !slices.ContainsFunc(pods, func(p *podLog) bool { return p.key() == key }) {
			if others++; others > model.MaxLogPods {
				continue
			}
		}
		p := c[key]
		for _, number := range []uint64{key, uint64(p.time.UnixNano()), ^key, detailBit | uint64(p.count)<<32 | uint64(p.text)} {
			raw = binary.BigEndian.AppendUint64(raw, number)
		}
	}
	return "c" + base64.RawURLEncoding.EncodeToString(raw) // never empty
}

func parseLogCursor(text string) (logCursor, error) {
	raw, err := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(text, "c"))
	if err != nil || len(raw)%cursorPairBytes != 0 {
		return nil, model.Invalid([]model.Problem{{Path: "after", Message: "must be the \"next\" value of an earlier response"}})
	}
	pairs := map[uint64]uint64{}
	for pair := range slices.Chunk(raw, cursorPairBytes) {
		pairs[binary.BigEndian.Uint64(pair)] = binary.BigEndian.Uint64(pair[8:])
	}
	c := logCursor{}
	for key, value := range pairs {
		if detail := pairs[^key] &^ detailBit; value&detailBit == 0 {
			c[key] = logPosition{time: time.Unix(0, int64(value)), text: uint32(detail), count: uint32(detail >> 32)}
		}
	}
	return c, nil
}
