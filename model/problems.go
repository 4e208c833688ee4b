package model

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/oprc/oprc-pm/model/internal/decode"
)

// step is one part of a path: a member name, or an index when name is empty and
// isIndex is set.
type step struct {
	name    string
	index   int
	isIndex bool
}

// problems collects violated rules while a document is walked. It tracks the current position, so
// that a path is formatted only when there is a problem. The list is limited; further problems are
// only counted.
type problems struct {
	trail   []step
	list    []Problem
	omitted int
}

func (ps *problems) enter(name string) { ps.trail = append(ps.trail, step{name: name}) }
func (ps *problems) enterIndex(index int) {
	ps.trail = append(ps.trail, step{index: index, isIndex: true})
}
func (ps *problems) leave() { ps.trail = ps.trail[:len(ps.trail)-1] }

// report adds a problem for the current value.
func (ps *problems) report(format string, args ...any) {
	if len(ps.list) >= maxProblems {
		ps.omitted++
		return
	}
	ps.list = append(ps.list, Problem{Path: ps.path(), Message: fmt.Sprintf(format, args...)})
}

// reportAt adds a problem for a member of the current value.
func (ps *problems) reportAt(member, format string, args ...any) {
	ps.enter(member)
	ps.report(format, args...)
	ps.leave()
}

// unrunnable is reportAt for a value that can be stored but that no cluster can run.
func (ps *problems) unrunnable(member, format string, args ...any) {
	before := len(ps.list)
	ps.reportAt(member, format, args...)
	if len(ps.list) > before {
		ps.list[before].Unrunnable = true
	}
}

// add appends a problem that was found elsewhere.
func (ps *problems) add(p Problem) {
	if len(ps.list) >= maxProblems {
		ps.omitted++
		return
	}
	ps.list = append(ps.list, p)
}

// count is the number of problems so far, listed or not.
func (ps *problems) count() int { return len(ps.list) + ps.omitted }

// result returns the list, followed by a note if problems were omitted.
func (ps *problems) result() []Problem {
	if ps.omitted == 0 {
		return ps.list
	}
	note := Problem{Message: fmt.Sprintf("%d more problems are not listed", ps.omitted)}
	return append(ps.list[:len(ps.list):len(ps.list)], note)
}

// path formats the trail: classes[0].config["odd name"].
func (ps *problems) path() string {
	var b strings.Builder
	for _, s := range ps.trail {
		switch {
		case s.isIndex:
			b.WriteByte('[')
			b.WriteString(strconv.Itoa(s.index))
			b.WriteByte(']')
		case isPlainMember(s.name):
			if b.Len() > 0 {
				b.WriteByte('.')
			}
			b.WriteString(s.name)
		default:
			// Use ASCII, because paths of unknown fields go into a header.
			b.WriteByte('[')
			b.WriteString(strconv.QuoteToASCII(decode.Shorten(s.name)))
			b.WriteByte(']')
		}
	}
	return b.String()
}

// isPlainMember reports whether a member name can appear in a path without quotes.
func isPlainMember(name string) bool {
	if name == "" || len(name) > decode.MaxQuoted {
		return false
	}
	for i := range len(name) {
		if c := name[i]; !isAlphanumeric(c) && c != '_' && c != '-' {
			return false
		}
	}
	return true
}

// within reports whether path is ancestor itself or lies below it.
func within(path, ancestor string) bool {
	rest, found := strings.CutPrefix(path, ancestor)
	return found && (rest == "" || ancestor == "" || rest[0] == '.' || rest[0] == '[')
}
