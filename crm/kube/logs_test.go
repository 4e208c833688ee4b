package kube

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestReadLog(t *testing.T) {
	t.Parallel()
	const stamp = "2026-01-01T00:00:01.5Z "
	long := stamp + strings.Repeat("x", 3*maxLineBytes) + "\n"
	request := LogRequest{Tail: 1000, After: time.Date(2026, 1, 1, 0, 0, 1, 0, time.UTC)}
	lines, cut, err := readLog(strings.NewReader("2026-01-01T00:00:01Z seen\n"+stamp+"\x1b[33m WARN\x1b[0m \xff\r\n"+long+stamp+"no newline"), request)
	var got []string
	for _, line := range lines {
		got = append(got, line.Text)
	}
	if want := []string{" WARN \uFFFD", long[len(stamp):maxLineBytes] + "…", "no newline"}; !slices.Equal(got, want) || cut || err != nil {
		t.Errorf("got %.30q, cut: %t, %v, want %.30q", got, cut, err, want)
	}
	lines, cut, err = readLog(strings.NewReader(strings.Repeat(long, 100)+stamp+"last\n"), request)
	if len(lines) != maxLogBytes/maxLineBytes+1 || lines[len(lines)-1].Text != "last" || !cut || err != nil {
		t.Errorf("a large log: got %d lines, cut: %t, %v, want the newest 65", len(lines), cut, err)
	}
}
