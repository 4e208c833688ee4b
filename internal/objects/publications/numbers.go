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

// This file compares the numbers in a newly published file of objects, such as a price list, with those in its previous
// version, to find implausible changes.

const (
	// A leap is a suspicious change of a number: up or down by leapFactor or more, or from a positive value to zero or
	// below. A file is refused only if one entry, such as price, leaps in at least minLeaps objects.
	leapFactor, minLeaps = 3, 5
	// slack is the tolerance for floating-point rounding. With it, a change from 2.49 to 7.47 counts as threefold.
	slack = 1e-9
)

// anyChange is the limit for an entry whose numbers may change by any amount, as with --max-change discount=any.
var anyChange = math.Inf(1)

// parseLimits parses texts such as price=30%. It returns the largest allowed relative change, such as 0.3, by entry
// name.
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

// numberTally summarizes how the numbers of one entry, such as price, changed across all objects.
type numberTally struct {
	// limit is the largest allowed relative change of a number, if hasLimit is set. excess, below, counts the changes
	// that exceed it.
	limit                float64
	hasLimit             bool
	rises, falls, excess moves
	// zeros counts the numbers of the previous version that are zero or negative.
	zeros int
	// leaps holds the suspiciously large changes (see leapFactor), in the order of the file's lines.
	leaps []move
}

// move is the change of a number in one of the file's lines.
type move struct {
	line    int
	was, is float64
}

// share returns the size of the change relative to the old value. It is infinite for a change from zero.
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

// addFormer counts a number of the previous version in t.zeros, if it is zero or negative.
func (t *numberTally) addFormer(v model.ObjectValue) {
	if v.Data[0] != '0' && v.Data[0] != '-' {
		return
	}
	if value, isNumber := numberOf(v); isNumber && value <= 0 {
		t.zeros++
	}
}

// compare records the change between the old and the new value in a line. It does nothing unless both values are
// numbers.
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

// zeros counts the numbers in the previous version that are zero or negative, keyed by the checksum of the entry's
// name. The result is stored in that version's storage.PublishedVersion.Zeros.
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

// excuseZeros accepts changes to zero for each entry that has had zeros before, such as a stock level or a discount.
// kept holds the earlier versions. There is one exception: if the number of zeros was the same in all of them (for
// example, one item that is always free), a file that sets nearly all values to zero remains suspicious.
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
	return len(t.numbers.leaps) >= minLeaps && 2*len(t.numbers.leaps) > t.had[number]
}

// excuseReturns accepts the large changes that only restore a value of an earlier version. read visits the objects of
// that version, and is called only if the file would otherwise be refused.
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

func (p *preview) checkNumbers(name string, t *entryTally) {
	if t.isAlarming() {
		p.note(model.MistakeNumbers, name, "the entry %.100q changes threefold, or falls to zero or below, in %d of %d objects, such as %s; if this entry may always do that, add --max-change %s",
			name, len(t.numbers.leaps), t.had[number], p.describe(t.numbers.leaps[0]), shell.Quote(fmt.Sprintf("%.100s=any", name)))
	}
}

// withoutLeadingZeros removes the leading zeros from each number in an id.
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
