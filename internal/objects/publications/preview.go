package publications

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// A preview compares a new file with the previous version of its publication (a named file of objects that is delivered
// to sites), entry by entry. It reads only published files, never the objects of a site, so it reveals no site data to
// a caller with the publisher role.

const (
	// maxListedIDs is the maximum number of new ids, and of dropped ids, that a response lists.
	maxListedIDs = 1000
	// The first maxEntryNames entry names are counted separately, and all further names together under otherNames. That
	// bounds the memory and the size of the response.
	maxEntryNames, otherNames = 200, "(other entries)"
	null, number              = "null", "number"
)

type preview struct {
	file   *file
	result model.PublishResult
	// publication is the name of the publication. mistakes holds the signs that the file is wrong.
	publication string
	mistakes    []model.Mistake
	// isCommon says for each line of the file whether the previous version has the same id. former is the number of
	// objects in the previous version.
	isCommon []bool
	former   int
	entries  map[string]*entryTally
	// carriesNulls means that some site has not received the previous version. The new file must then repeat that
	// version's null entries, because otherwise that site would keep the old values that the nulls were meant to erase.
	carriesNulls bool
	// dropped holds the ids that only the previous version has, keyed by the id without leading zeros. rezeroed counts
	// the new ids that differ from a dropped id only in leading zeros.
	dropped  map[string]string
	rezeroed instances
}

// entryTally summarizes how the values of one entry, such as price, changed across all objects.
type entryTally struct {
	added, changed, retyped, lost, lostNull instances
	// had counts the entry's values in the previous version, by type. fresh counts the changes in which the old value
	// is missing or null, or the new value is null. It is keyed by the type of the new value.
	had     map[string]int
	fresh   map[string]instances
	numbers numberTally
}

// instances counts some changes, and describes the first one.
type instances struct {
	count   int
	example string
}

func (i instances) and(more instances) instances {
	return instances{i.count + more.count, cmp.Or(i.example, more.example)}
}

// change holds the old and the new value of an entry in one object. A missing value is nil.
type change struct {
	id      string
	was, is *model.ObjectValue
}

func (i instances) with(c change) instances {
	shown := func(v *model.ObjectValue) string {
		if v == nil {
			return "nothing"
		}
		return fmt.Sprintf("%.40s", bytes.ToValidUTF8(v.Data, []byte("?")))
	}
	i.count++
	if i.count == 1 {
		i.example = fmt.Sprintf("%s from %s to %s", c.id, shown(c.was), shown(c.is))
	}
	return i
}

func newPreview(rq *Request, f *file, carriesNulls bool) *preview {
	p := &preview{file: f, publication: rq.Name, isCommon: make([]bool, len(f.lines)), entries: map[string]*entryTally{}, carriesNulls: carriesNulls, dropped: map[string]string{}}
	for name, limit := range rq.limits {
		p.tally(name).numbers = numberTally{limit: limit, hasLimit: true}
	}
	return p
}

func (p *preview) names() []string { return slices.Sorted(maps.Keys(p.entries)) }

func (p *preview) tally(name string) *entryTally {
	if p.entries[name] == nil && len(p.entries) >= maxEntryNames {
		name = otherNames
	}
	if p.entries[name] == nil {
		p.entries[name] = &entryTally{had: map[string]int{}, fresh: map[string]instances{}}
	}
	return p.entries[name]
}

// addFormer compares an object of the previous version with the file, and counts the differences.
func (p *preview) addFormer(o model.Object) {
	p.former++
	hasNull := false
	for name, value := range o.Entries {
		t, kind := p.tally(name), value.Type()
		t.had[kind]++
		hasNull = hasNull || kind == null
		if kind == number {
			t.numbers.addFormer(value)
		}
	}
	at, isCommon := p.file.find(o)
	if !isCommon {
		p.result.Dropped++
		p.dropped[withoutLeadingZeros(o.ID)] = o.ID
		if p.result.Dropped <= maxListedIDs {
			p.result.DroppedIDs = append(p.result.DroppedIDs, o.ID)
		}
		return
	}
	p.isCommon[at] = true
	theirs := p.file.lineOf(o).text
	if p.carriesNulls && hasNull && !bytes.Equal(p.file.lines[at].text, theirs) {
		p.file.clear(at, o.Entries, func(v model.ObjectValue) bool { return v.Type() == null })
	}
	if !bytes.Equal(p.file.lines[at].text, theirs) {
		p.result.Changed++
		p.compare(o.Entries, at)
	}
}

func (p *preview) compare(former map[string]model.ObjectValue, at int) {
	o, l := p.file.objectAt(at), p.file.lines[at]
	for name, is := range o.Entries {
		t, c, kind := p.tally(name), change{id: l.id, is: &is}, is.Type()
		switch was, had := former[name]; {
		case !had:
			t.added = t.added.with(c)
		case was.CRDTMap == is.CRDTMap && bytes.Equal(was.Data, is.Data):
			continue
		default:
			c.was = &was
			t.changed = t.changed.with(c)
			t.numbers.compare(at, was, is)
		}
		if c.was == nil || c.was.Type() == null || kind == null {
			t.fresh[kind] = t.fresh[kind].with(c)
		} else if c.was.Type() != kind {
			t.retyped = t.retyped.with(c)
		}
	}
	for name, was := range former {
		t, c := p.tally(name), change{id: l.id, was: &was}
		if _, stays := o.Entries[name]; !stays && was.Type() == null {
			t.lostNull = t.lostNull.with(c)
		} else if !stays {
			t.lost = t.lost.with(c)
		}
	}
}

// addNew counts the file's objects that the previous version lacks.
func (p *preview) addNew() {
	for at, l := range p.file.lines {
		if p.isCommon[at] {
			continue
		}
		p.result.New++
		p.compare(nil, at)
		if p.result.New <= maxListedIDs {
			p.result.NewIDs = append(p.result.NewIDs, l.id)
		}
		if len(p.dropped) == 0 {
			continue
		}
		if former := p.dropped[withoutLeadingZeros(l.id)]; former != "" && former != l.id { // that one is in another partition
			p.rezeroed = p.rezeroed.and(instances{1, former + " to " + l.id})
		}
	}
}

// finish checks the counted changes for signs that the file is wrong, adds those to p.mistakes, and returns the result.
// The caller fills in the result's PublicationStatus.
func (p *preview) finish() model.PublishResult {
	if p.file.isExport {
		p.note(model.MistakeOtherSites, p.publication, `the file is an export, so each site would get one site's own values; keep only the entries to publish, as with jq -c 'select(.id) | .entries |= {price}'`)
	}
	p.result.Entries = []model.EntryChanges{}
	for _, name := range p.names() {
		p.checkEntry(name, p.entries[name])
	}
	if p.rezeroed.count > 0 {
		p.note(model.MistakeIDs, p.publication, "the leading zeros of %s have changed, such as %s, so the former objects would keep their old values; format that column as text", model.Counted(p.rezeroed.count, "id"), p.rezeroed.example)
	}
	if 10*p.result.Dropped > p.former {
		p.note(model.MistakeDropped, p.publication, "the file lacks %d of the %d former objects, such as %s; check that it is not cut off", p.result.Dropped, p.former, p.result.DroppedIDs[0])
	}
	return p.result
}

func (p *preview) checkEntry(name string, t *entryTally) {
	values := -t.had[null]
	for _, count := range t.had {
		values += count
	}
	for _, kind := range slices.Sorted(maps.Keys(t.fresh)) {
		if kind != null && values > 0 && t.had[kind] == 0 {
			t.retyped = t.retyped.and(t.fresh[kind])
		}
	}
	tell := func(kind string, i instances, what, advice string) {
		if i.count > 0 {
			p.note(kind, name, "the entry %.100q %s in %s, such as %s%s", name, what, model.Counted(i.count, "object"), i.example, advice)
		}
	}
	tell(model.MistakeType, t.retyped, "has another type", "; in CSV, a header such as ean:text or price:number keeps the type")
	if values > 0 && values == p.former {
		tell(model.MistakeNull, t.fresh[null], "is null", "; every object had a value for it")
	} else if nulls := t.fresh[null]; 10*values > 9*p.former && 10*nulls.count > p.former { // one product without a price must not hide an empty column
		tell(model.MistakeNull, nulls, "is null", "; nearly every object had a value for it")
	}
	tell(model.MistakeMissing, t.lost, "is missing", "; the sites keep the old value. To end that value, publish the entry as null, or as an empty cell")
	p.checkNumbers(name, t)
	dropped := t.lost.and(t.lostNull)
	if all := t.retyped.and(t.changed).and(dropped).and(t.added); all.count > 0 {
		p.result.Entries = append(p.result.Entries, model.EntryChanges{
			Name: fmt.Sprintf("%.200s", name), New: t.added.count, Changed: t.changed.count, Dropped: dropped.count, Retyped: t.retyped.count, Example: all.example,
			Rises: p.summarize(t.numbers.rises), Falls: p.summarize(t.numbers.falls),
		})
	}
}

// note records a suspected mistake. subject may be an entry's name, which can have any length, so it is cut to 100
// characters, like the names in messages.
func (p *preview) note(kind, subject, format string, args ...any) {
	p.mistakes = append(p.mistakes, model.Mistake{Kind: kind, Subject: fmt.Sprintf("%.100s", subject), Message: fmt.Sprintf(format, args...)})
}
