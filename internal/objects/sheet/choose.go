package sheet

import (
	"cmp"
	"slices"
	"strings"
)

// This file decides which columns are read, and under which names.

func (t *table) readColumns(header []string) error {
	for header[len(header)-1] == "" && len(header) > slices.Max(t.idPlaces)+1 {
		header = header[:len(header)-1]
	}
	for place, title := range header {
		c := columnOf(title)
		c.place, c.isID = place, slices.Contains(t.idPlaces, place)
		t.columns = append(t.columns, c)
	}
	if len(t.Columns) > 0 {
		return t.chooseColumns()
	}
	seen := map[string]bool{}
	for _, c := range t.columns {
		if seen[c.name] {
			return t.twice(c.name)
		}
		if c.name != "" {
			c.isEntry = !c.isID || !strings.EqualFold(c.name, "id")
			seen[c.name], t.used = true, append(t.used, c)
		}
	}
	return nil
}

func (t *table) twice(title string) error {
	return refusal("row %d names the column %.80q twice; rename or delete one", t.headerRow, title)
}

// chooseColumns selects the columns to read: those that form the id, and those that Options.Columns lists.
func (t *table) chooseColumns() error {
	for _, c := range t.columns {
		if c.isID {
			t.used = append(t.used, c)
		}
	}
	names := map[string]bool{}
	for _, choice := range t.Columns {
		name, title, isRenamed := strings.Cut(choice, "=")
		if len(t.columnsWith(choice)) > 0 { // a title may have an equals sign
			name, isRenamed = choice, false
		}
		entry := columnOf(strings.TrimSpace(name))
		if !isRenamed {
			title = entry.name
		}
		found := t.columnsWith(title)
		switch {
		case entry.name == "":
			return refusal("--columns has an entry without a name; write price, or price=Regular price")
		case names[entry.name]:
			return refusal("--columns names the entry %.80q twice", entry.name)
		case len(found) == 0:
			return refusal("--columns names %.80q, but the columns are %.60q", title, t.titles())
		case len(found) > 1:
			return t.twice(title)
		}
		c := found[0]
		c.name, c.kind = entry.name, cmp.Or(entry.kind, c.kind)
		c.isEntry, c.isDeclared = true, c.kind != ""
		names[c.name], t.used = true, append(t.used, c)
	}
	return nil
}

// columnsWith returns the columns with exactly the given title. If there are none, it returns those that match when
// case is ignored.
func (t *table) columnsWith(title string) []column {
	title = strings.TrimSpace(title)
	found := slices.DeleteFunc(slices.Clone(t.columns), func(c column) bool { return title == "" || !strings.EqualFold(c.title, title) })
	if exact := slices.DeleteFunc(slices.Clone(found), func(c column) bool { return c.title != title }); len(exact) > 0 {
		return exact
	}
	return found
}

func (t *table) titles() (titles []string) {
	const most = 100
	for _, c := range t.columns[:min(len(t.columns), most)] {
		titles = append(titles, c.title)
	}
	return titles
}
