package audit

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
)

// Finding is the first problem that a check found.
type Finding struct {
	File string `json:"file"`
	Line int    `json:"line"`
	// Kind says whether the line is altered, missing or moved.
	Kind Damage `json:"what"`
	// Text describes the problem.
	Text string `json:"text"`
}

// Damage is what happened to a line.
type Damage string

const (
	// Altered means that the line was changed after it was written.
	Altered Damage = "altered"
	// Missing means that lines before this one are gone.
	Missing Damage = "missing"
	// Moved means that the line belongs elsewhere, or appears twice.
	Moved Damage = "moved"
)

// Report is what Check found.
type Report struct {
	Dir   string `json:"dir"`
	Node  string `json:"node"`
	Files int    `json:"files"`
	Lines int    `json:"lines"`
	// First and Last are the first and last lines of the audit log.
	First Head `json:"first"`
	Last  Head `json:"last"`
	// Lost is how many records the node itself could not write.
	Lost uint64 `json:"lost"`
	// Finding is nil if the audit log is intact.
	Finding *Finding `json:"finding,omitempty"`
}

// NodeOf returns the node whose audit log is in a folder, if the log names one.
func NodeOf(dir string) (node string, err error) {
	names, err := files(dir)
	for i := 0; err == nil && node == "" && i < len(names); i++ {
		err = eachLine(filepath.Join(dir, names[i]), func(line []byte, _ bool) bool {
			r, _, _ := parseLine(line)
			node = r.Node
			return node == ""
		})
	}
	return node, err
}

// Check reads a node's whole audit log, whether or not the node is running, and reports the first line that was altered
// or moved. known holds sequence numbers and hashes of lines that were stored outside the log. With them, Check also
// detects a log that was rewritten from some line on, or truncated.
func Check(dir string, known []Head) (Report, error) {
	c := checker{report: Report{Dir: dir}, known: make(map[uint64][]string, len(known))}
	var newest Head
	for _, head := range known {
		c.known[head.Sequence] = append(c.known[head.Sequence], head.Hash)
		if head.Sequence > newest.Sequence {
			newest = head
		}
	}
	names, err := files(dir)
	if err != nil {
		return c.report, err
	}
	if len(names) == 0 {
		return c.report, fmt.Errorf("%s holds no audit files (%s*%s)", dir, filePrefix, fileSuffix)
	}
	c.report.Files = len(names)
	for i, name := range names {
		if err := c.file(filepath.Join(dir, name), i == len(names)-1); err != nil || c.report.Finding != nil {
			return c.report, errors.Join(err, c.explain(names[i:]))
		}
	}
	if newest.Sequence > c.report.Last.Sequence {
		c.find(Missing, "the record ends with number %d, but the control plane knows of number %d", c.report.Last.Sequence, newest.Sequence)
	}
	return c.report, nil
}

type checker struct {
	report Report
	known  map[uint64][]string
	// path and line are the current position; before is the position of the last good line.
	path   string
	line   int
	before Finding
	// wanted is the sequence number that was expected where the check stopped, and found is the
	// actual one.
	wanted, found uint64
}

// find records what is wrong with the current line.
func (c *checker) find(what Damage, format string, args ...any) {
	c.report.Finding = &Finding{File: c.path, Line: c.line, Kind: what, Text: fmt.Sprintf(format, args...)}
}

// file checks a file, until the first finding.
func (c *checker) file(path string, last bool) error {
	c.path, c.line = path, 0
	return eachLine(path, func(line []byte, ended bool) bool {
		if !ended && last {
			return false // the node is writing this line, or was killed while writing it
		}
		c.line++
		r, head, whole := parseLine(line)
		previous := c.report.Last
		begins := c.report.Lines == 0
		switch {
		case !whole:
			c.find(Altered, "it was changed after it was written")
		case !begins && head.Sequence != previous.Sequence+1:
			c.wanted, c.found = previous.Sequence+1, head.Sequence
			c.find(Missing, "found number %d, expected %d", head.Sequence, c.wanted)
		case !begins && r.Previous != previous.Hash:
			c.path, c.line = c.before.File, c.before.Line
			c.find(Altered, "number %d is not the line that number %d was written after", previous.Sequence, head.Sequence)
		case slices.ContainsFunc(c.known[head.Sequence], func(hash string) bool { return hash != head.Hash }):
			c.find(Altered, "number %d has a different hash than the control plane stored: the record was rewritten from this or an earlier line on", head.Sequence)
		default:
			if begins {
				c.report.First, c.report.Node = head, r.Node
			}
			c.report.Last, c.before = head, Finding{File: c.path, Line: c.line}
			c.report.Lines++
			c.report.Lost += r.Lost
			return true
		}
		return false
	})
}

// explain changes a finding from Missing to Moved if the lines are only out of order. It searches the named files for
// the expected line.
func (c *checker) explain(names []string) error {
	if c.wanted == 0 {
		return nil
	}
	if c.found < c.wanted {
		c.report.Finding.Kind = Moved
		return nil
	}
	for _, name := range names {
		path, line := filepath.Join(c.report.Dir, name), 0
		err := eachLine(path, func(text []byte, _ bool) bool {
			line++
			if _, head, _ := parseLine(text); head.Sequence != c.wanted {
				return true
			}
			c.report.Finding.Kind = Moved
			c.report.Finding.Text += fmt.Sprintf(", which is in line %d of %s", line, path)
			return false
		})
		if err != nil || c.report.Finding.Kind == Moved {
			return err
		}
	}
	return nil
}

// eachLine calls fn for each line of a file, without the newline, until fn returns false. ended is
// false for a last line that has no newline.
func eachLine(path string, fn func(line []byte, ended bool) bool) (err error) {
	file, err := os.Open(path) //nolint:gosec // the user names its folder
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	r := bufio.NewReaderSize(file, maxLineBytes)
	for {
		line, err := r.ReadSlice('\n')
		ended := err == nil
		switch {
		case ended:
			line = line[:len(line)-1]
		case errors.Is(err, bufio.ErrBufferFull): // the writer never produces a line this long
			fn(nil, true)
			return nil
		case !errors.Is(err, io.EOF):
			return err
		case len(line) == 0:
			return nil
		}
		if !fn(line, ended) || !ended {
			return nil
		}
	}
}
