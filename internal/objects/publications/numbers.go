package publications

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// This file is the part of a preview that reviews numbers.

const (
	// A leap is a change by leapFactor, or to zero or below. An entry needs leastLeaps for a refusal.
	leapFactor, leastLeaps = 3, 5
	// slack keeps a change from 2.49 to 7.47 threefold, although its floating-point numbers are rounded.
	slack = 1e-9
)

// anyChange is the limit of an entry whose numbers may leap.
var anyChange = math.Inf(1)

// parseLimits turns texts such as price=30% into shares, by entry.
func parseLimits(texts []string) (map[string]float64, error) {
	limits := map[string]float64{}
	for _, text := range texts {
		at := strings.LastIndexByte(text, '=')
		name, value := text[:max(at, 0)], text[at+1:]
		digits, isPercent := strings.CutSuffix(value, "%")
		percent, err := strconv.ParseFloat(digits, 64)
		isShare := isPercent && err == nil && percent >= 0 && percent < anyChange
		_, isTwice := limits[name]
		switch {
		case name == "", !isShare && value != "any":
			return nil, model.Errorf(model.CodeInvalid, "--max-change %.100q must name an entry and a limit, as in price=30%% or discount=any", text)
		case isTwice:
			return nil, model.Errorf(model.CodeInvalid, "--max-change names the entry %.100q twice", name)
		case isShare:
			limits[name] = percent / 100
		default:
			limits[name] = anyChange
		}
	}
	return limits, nil
}

// numberTally is what has happened to the numbers of one entry.
type numberTally struct {
	// limit is the largest share by which a number may change, if hasLimit is set. excess has the changes beyond it.
	limit                float64
	hasLimit             bool
	rises, falls, excess moves
	// zeros counts the former numbers that are zero or negative.
	zeros int
	// leaps are sorted by their lines.
	leaps []move
}

// move is the change of a number in one of the file's lines.
type move struct {
	line    int
	was, is float64
}

// share is infinite for a change from zero.
func (m move) share() float64 { return math.Abs((m.is - m.was) / m.was) }

func (m move) isToZero() bool { return m.was > 0 && m.is <= 0 }

func (m move) isLeap() bool {
	ratio := m.is / m.was
	return m.isToZero() || m.was != 0 && ratio > 0 && max(ratio, 1/ratio) >= leapFactor-slack
}

type moves struct {
	count   int
	largest move
}

func (all *moves) add(m move) {
	all.count++
	if all.count == 1 || m.share() > all.largest.share() {
		all.largest = m
	}
}

func numberOf(v model.ObjectValue) (_ float64, isNumber bool) {
	if v.Type() != number {
		return 0, false
	}
	value, err := strconv.ParseFloat(string(v.Data), 64)
	return value, err == nil
}

// addFormer takes a number of the former version.
func (t *numberTally) addFormer(v model.ObjectValue) {
	if v.Data[0] != '0' && v.Data[0] != '-' {
		return
	}
	if value, isNumber := numberOf(v); isNumber && value <= 0 {
		t.zeros++
	}
}

// compare takes two values of a line, of any type.
func (t *numberTally) compare(line int, former, present model.ObjectValue) {
	was, wasNumber := numberOf(former)
	is, isNumber := numberOf(present)
	if !wasNumber || !isNumber || was == is {
		return
	}
	m := move{line, was, is}
	if is > was {
		t.rises.add(m)
	} else {
		t.falls.add(m)
	}
	if t.hasLimit && m.share() > t.limit+slack {
		t.excess.add(m)
	}
	if m.isLeap() && t.limit != anyChange {
		t.leaps = append(t.leaps, m)
	}
}

func (p *preview) describe(m move) string {
	text := fmt.Sprintf("%s from %.15g to %.15g", p.file.lines[m.line].id, m.was, m.is)
	if m.was == 0 {
		return text
	}
	return fmt.Sprintf("%s (%+.0f%%)", text, 100*(m.is-m.was)/math.Abs(m.was))
}

func (p *preview) summarize(all moves) model.NumberChanges {
	if all.count == 0 {
		return model.NumberChanges{}
	}
	return model.NumberChanges{Count: all.count, Largest: p.describe(all.largest)}
}

// checkLimits refuses a file in which a number changes by more than its entry's limit.
func (p *preview) checkLimits() error {
	for _, name := range p.names() {
		t := p.entries[name]
		switch {
		case !t.numbers.hasLimit:
		case len(t.had) == 0 && t.added.count == 0:
			known := slices.DeleteFunc(p.names(), func(other string) bool { return other == name })
			return model.Errorf(model.CodeInvalid, "--max-change names %.100q, but the entries are %.100q; nothing was published", name, known)
		case t.numbers.excess.count > 0:
			return model.Errorf(model.CodeInvalid, "the entry %.100q changes by more than %.6g%% in %s, such as %s; nothing was published",
				name, 100*t.numbers.limit, model.Counted(t.numbers.excess.count, "object"), p.describe(t.numbers.excess.largest))
		}
	}
	return nil
}

// zeros returns storage.PublishedVersion.Zeros for the former version.
func (p *preview) zeros() map[uint32]int {
	counts := map[uint32]int{}
	for name, t := range p.entries {
		if t.numbers.zeros > 0 {
			counts[zerosKey(name)] = t.numbers.zeros
		}
	}
	return counts
}

func zerosKey(name string) uint32 { return crc32.ChecksumIEEE([]byte(name)) }

// excuseZeros drops the leaps to zero of each entry that has had zeros, such as a stock or a discount. A number of zeros that
// never changes, as with a free bag, does not excuse a list of nearly nothing else.
func (p *preview) excuseZeros(kept []storage.PublishedVersion) {
	for name, t := range p.entries {
		haveVaried := slices.ContainsFunc(kept, func(v storage.PublishedVersion) bool { return v.Zeros[zerosKey(name)] != t.numbers.zeros })
		others := slices.DeleteFunc(slices.Clone(t.numbers.leaps), move.isToZero)
		isNearlyAll := 10*(len(t.numbers.leaps)-len(others)) >= 9*t.had[number]
		if haveVaried || t.numbers.zeros > 0 && !isNearlyAll {
			t.numbers.leaps = others
		}
	}
}

func (t *entryTally) isAlarming() bool {
	return len(t.numbers.leaps) >= leastLeaps && 2*len(t.numbers.leaps) > t.had[number]
}

// excuseReturns drops the leaps back to the values of an earlier version. It calls read only if that can end a refusal.
func (p *preview) excuseReturns(read func(visit func(model.Object))) {
	if !slices.ContainsFunc(p.names(), func(name string) bool { return p.entries[name].isAlarming() }) {
		return
	}
	isReturn := func(m move) bool { return m.was == m.is }
	read(func(o model.Object) {
		line, isCommon := p.file.find(o)
		for name, value := range o.Entries {
			t := p.entries[name]
			if !isCommon || t == nil {
				continue
			}
			at, hasLeapt := slices.BinarySearchFunc(t.numbers.leaps, line, func(m move, line int) int { return cmp.Compare(m.line, line) })
			if earlier, isNumber := numberOf(value); hasLeapt && isNumber && earlier == t.numbers.leaps[at].is {
				t.numbers.leaps[at].was = earlier
			}
		}
	})
	for _, t := range p.entries {
		t.numbers.leaps = slices.DeleteFunc(t.numbers.leaps, isReturn)
	}
}

func (p *preview) judgeNumbers(name string, t *entryTally) {
	if t.isAlarming() {
		p.note(model.MistakeNumbers, name, "the entry %.100q changes threefold, or falls to zero or below, in %d of %d objects, such as %s; if this entry may always do that, add --max-change %s",
			name, len(t.numbers.leaps), t.had[number], p.describe(t.numbers.leaps[0]), shell.Quote(fmt.Sprintf("%.100s=any", name)))
	}
}

// withoutLeadingZeros removes them from each number in an id.
func withoutLeadingZeros(id string) string {
	isDigit := func(at int) bool { return at < len(id) && id[at] >= '0' && id[at] <= '9' }
	kept, inNumber := make([]byte, 0, len(id)), false
	for at := range len(id) {
		if id[at] != '0' || inNumber || !isDigit(at+1) {
			kept, inNumber = append(kept, id[at]), isDigit(at)
		}
	}
	return string(kept)
}
