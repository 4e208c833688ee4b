package model_test

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

// The tests of this file run alone, because they measure the heap.

func memoryStats() (stats runtime.MemStats) {
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return stats
}

// TestRefusalsTakeLittleMemory holds invariant I10. It counts all that is allocated, which is more
// than is ever held.
//
// Fault: A text of 2 MB has a million values, comments or lines.
// Expected: It is refused before they are built, which would take hundreds of megabytes.
func TestRefusalsTakeLittleMemory(t *testing.T) {
	const size, allowed, tooMany = 2 << 20, 24 << 20, "document 1: more than 300000 values"
	fill := func(head, unit, tail string) string { return head + strings.Repeat(unit, size/len(unit)) + tail }
	anchored := func(element string) string {
		var elements, aliases strings.Builder
		for i := range 100 {
			fmt.Fprintf(&elements, element, i, strings.Repeat("a,", size/200))
			fmt.Fprintf(&aliases, "*a%d,", i)
		}
		return elements.String() + "- [" + aliases.String() + "]"
	}
	for name, c := range map[string]struct{ text, want string }{
		"flow list":           {fill("name: w\nx: [", "a,", "a]"), tooMany + " (line 2)"},
		"block list":          {fill("x:\n", "- a\n", ""), tooMany},
		"flow map":            {fill("{", "a,", "}"), tooMany},
		"block map":           {fill("", "a:\n", ""), tooMany},
		"nesting":             {fill("x: [", "[[[[[[[[]]]]]]]],", "]"), tooMany},
		"aliases":             {fill("y: &a a\nx: [", "*a,", "]"), tooMany},
		"a list as a name":    {fill("? [", "a,", "]"), tooMany},
		"an element":          {fill("- name: w\n- x: [", "a,", "]"), tooMany},
		"a later document":    {fill("name: w\n---\nx: [", "a,", "]"), "document 2: more than 300000 values (line 3)"},
		"odd spaces":          {fill("y: |\n \u00a0\nx: [", "a,", "]"), tooMany},
		"many documents":      {fill("", "---\na: b\n", ""), "document 100: is neither"},
		"top-level list":      {fill("", "- a\n", ""), "[99]: must be an object"},
		"top-level flow list": {fill("[", "a,", "]"), "[99]: must be an object"},
		"top-level JSON list": {fill("[", "{},", "{}]"), "[99]: is neither"},
		"comments":            {fill("a:\n  b:\n    c: d\n", "#\n #\n", ""), "is neither"},
		"lines":               {fill("%YAML 1.2\n---\na: b", "\n", ""), "is neither"},
		"tokens":              {fill("- [a,\n  ", `"" `, ""), "malformed YAML: line 2"},
		"large anchors":       {anchored("- &a%d {name: p, classes: [], x: [%s]}\n"), tooMany + " (line 101)"},
		"large block anchors": {anchored("- &a%d\n  name: p\n  classes: []\n  x: [%s]\n"), tooMany + " (line 401)"},
		"long tags":           {"%TAG !e! " + strings.Repeat("x", 30_000) + "\n---\nx: [" + strings.Repeat("!e!a [],", 4_000) + "]", "%TAG directives add more"},
	} {
		data := []byte(c.text)
		before := memoryStats().TotalAlloc
		_, err := model.DecodeManifests(data, model.YAML)
		if got := memoryStats().TotalAlloc - before; got > allowed {
			t.Errorf("%s: %d MiB were allocated, want at most %d", name, got>>20, allowed>>20)
		}
		var messages []string
		if refusal, ok := errors.AsType[*model.Error](err); ok {
			for _, p := range refusal.Problems {
				messages = append(messages, p.Path+": "+p.Message)
			}
		}
		if got := strings.Join(messages, "\n"); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %.200q, want %q", name, got, c.want)
		}
	}
}

// TestTagsCostOnlyTheirOwnPrefix: the library copies one prefix for a tag, not all directives.
//
// Fault: A document has a long %TAG directive, and many tags that do not use it.
// Expected: It is accepted.
func TestTagsCostOnlyTheirOwnPrefix(t *testing.T) {
	for _, tag := range []string{"!!str", "!y!str", "!<tag:yaml.org,2002:str>"} {
		text := "%TAG ! " + strings.Repeat("x", 30_000) + "\n%TAG !y! tag:yaml.org,2002:\n---\nname: p\nclasses: []\nx:\n" + strings.Repeat("- "+tag+" a\n", 2_000)
		if _, err := model.DecodeManifests([]byte(text), model.YAML); err != nil {
			t.Errorf("%s: %v", tag, err)
		}
	}
}

// TestElementsHaveTheirOwnLimits: a top-level list may have more values than a document, and an
// element may have exactly as many.
//
// Fault: The elements have large unknown fields.
// Expected: They are accepted, and the manifests do not hold on to these fields.
func TestElementsHaveTheirOwnLimits(t *testing.T) {
	const limit, allowed = 300_000, 4 << 20
	// The element, its name, its classes and x are four values.
	values := strings.Repeat("1,", limit-5) + "1"
	for name, c := range map[string]struct {
		text string
		line int
	}{
		"YAML": {"- name: a\n  version: &v '1'\n- name: b\n  classes: []\n  x: [%s]\n- name: c\n  version: *v\n", 6},
		"JSON": {`[{"name":"a"},{"name":"b","classes":[],"x":[%s]},` + "\n" + `{"name":"c","version":"1"}]`, 2},
	} {
		data := fmt.Appendf(nil, c.text, values)
		before := memoryStats().HeapAlloc
		got, err := model.DecodeManifests(data, model.YAML)
		if after := memoryStats().HeapAlloc; after > before+allowed {
			t.Errorf("%s: the manifests hold %d MiB, want at most %d", name, (after-before)>>20, allowed>>20)
		}
		if err != nil || len(got) != 3 {
			t.Fatalf("%s: got %d manifests and %v, want 3", name, len(got), err)
		}
		wantEqual(t, got[1].Unknown, []string{"[1].x"})
		wantEqual(t, []any{got[2].Index, got[2].Line, *got[2].Package.Version}, []any{1, c.line, "1"})
	}
}

// TestRepeatedNamesEndDecoding holds invariant I10.
//
// Fault: A text to apply describes the same object a hundred thousand times.
// Expected: It is refused after the first repeats, and no part of it is returned. DecodeManifests
// still accepts repeats.
func TestRepeatedNamesEndDecoding(t *testing.T) {
	const allowed = 16 << 20
	for _, c := range []struct{ head, unit, tail, path string }{
		{"", "---\nname: w\n", "", "package/w"},
		{"", "- name: a\n", "", "package/a"},
		{"[", `{"name":"a"},`, `{"name":"b"}]`, "package/a"},
		{"", "- {key: d, package_name: p, class_key: c}\n", "", "deployment/d"},
		{"", "- {name: c, base_url: 'http://c'}\n", "", "cluster/c"},
	} {
		data := []byte(c.head + strings.Repeat(c.unit, 100_000) + c.tail)
		before := memoryStats().TotalAlloc
		got, err := model.DecodeManifestsToApply(data, model.YAML)
		if got := memoryStats().TotalAlloc - before; got > allowed {
			t.Errorf("%q: %d MiB were allocated, want at most %d", c.unit, got>>20, allowed>>20)
		}
		refusal, ok := errors.AsType[*model.Error](err)
		if !ok || got != nil || len(refusal.Problems) != 101 || refusal.Problems[0].Path != c.path {
			t.Errorf("%q: got %d manifests and %.200v, want none and 101 problems about %s", c.unit, len(got), err, c.path)
		}
		if got, err := model.DecodeManifests([]byte(c.head+strings.Repeat(c.unit, 200)+c.tail), model.YAML); len(got) < 200 {
			t.Errorf("%q: DecodeManifests returned %d manifests and %v, want all", c.unit, len(got), err)
		}
	}
}
