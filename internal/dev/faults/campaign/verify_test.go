//go:build linux

package campaign

import (
	"strings"
	"testing"
)

// wantError compares an error with a part of what it must say; "" is none.
func wantError(t *testing.T, name string, err error, want string) {
	t.Helper()
	switch {
	case want == "" && err != nil:
		t.Errorf("%s: got %v, want no error", name, err)
	case want != "" && (err == nil || !strings.Contains(err.Error(), want)):
		t.Errorf("%s: got %v, want %q", name, err, want)
	}
}

func TestWatcherIsJudged(t *testing.T) {
	t.Parallel()
	writes := []ackedWrite{{3, "a", "1"}, {5, "b", "2"}}
	for name, tt := range map[string]struct {
		seen  []seen
		anew  bool
		fault string
	}{
		"all in order":         {[]seen{{3, "a"}, {4, "x"}, {5, "b"}}, false, ""},
		"one entry with two":   {[]seen{{3, "a"}, {3, "x"}, {5, "b"}}, false, ""},
		"a gap":                {[]seen{{3, "a"}}, false, "did not see the change of b"},
		"a gap it was told of": {[]seen{{5, "b"}}, true, ""},
		"twice":                {[]seen{{3, "a"}, {3, "a"}, {5, "b"}}, false, "twice"},
		"out of order":         {[]seen{{5, "b"}, {3, "a"}}, false, "saw index 3 after 5"},
	} {
		w := &watcher{seen: tt.seen, isComplete: !tt.anew}
		wantError(t, name, w.verify(writes), tt.fault)
		if len(w.seen) > 0 || !w.isComplete {
			t.Errorf("%s: it does not begin anew", name)
		}
	}
}

func TestWriterIsJudged(t *testing.T) {
	t.Parallel()
	w := &writer{id: 1, created: []string{"created-1-0"}, rewrites: 2}
	good := storedPackage{"created-1-0", "1", 1}
	for name, tt := range map[string]struct {
		packages []storedPackage
		fault    string
	}{
		"all is there":       {[]storedPackage{good, {"rewritten-1", "2", 2}}, ""},
		"one is gone":        {[]storedPackage{{"rewritten-1", "2", 2}}, "created-1-0 was acknowledged and is gone"},
		"a rewrite is lost":  {[]storedPackage{good, {"rewritten-1", "1", 1}}, "after 2 acknowledged writes"},
		"a rewrite is twice": {[]storedPackage{good, {"rewritten-1", "2", 3}}, "generation 3"},
		"a create is twice":  {[]storedPackage{{"created-1-0", "1", 2}, {"rewritten-1", "2", 2}}, "want 1 and 1"},
	} {
		packages := map[string]storedPackage{}
		for _, p := range tt.packages {
			packages[p.Name] = p
		}
		wantError(t, name, w.verify(packages), tt.fault)
	}
}

func TestJournalIsJudged(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		calls []simCall
		fault string
	}{
		"units come and go":       {[]simCall{{Unit: "u", Term: 2, Effect: "created"}, {Unit: "u", Term: 2, Effect: "deleted"}, {Unit: "u", Term: 3, Effect: "created"}}, ""},
		"an older leader refused": {[]simCall{{Unit: "u", Term: 3, Effect: "created"}, {Unit: "v", Term: 2, Status: 409, Effect: "refused"}}, ""},
		"an older leader heeded":  {[]simCall{{Unit: "u", Term: 3, Effect: "created"}, {Unit: "v", Term: 2, Effect: "created"}}, "heeded in term 2"},
		"a unit started twice":    {[]simCall{{Unit: "u", Term: 3, Effect: "created"}, {Unit: "u", Term: 3, Effect: "created"}}, "a second time"},
		"a change by nobody":      {[]simCall{{Unit: "u", Effect: "created"}}, "names no leader"},
	} {
		wantError(t, name, new(journal).read(tt.calls), tt.fault)
	}
}

// A simulated cluster that was killed forgot that it had ended a unit. Which term it heeded last is
// not forgotten.
func TestJournalOfAnotherRun(t *testing.T) {
	t.Parallel()
	var j journal
	j.of(1)
	wantError(t, "the first run", j.read([]simCall{{Seq: 7, Unit: "u", Term: 3, Effect: "created"}}), "")
	j.of(2)
	if j.seq != 0 {
		t.Errorf("the second run is read after call %d, want from its first", j.seq)
	}
	wantError(t, "a unit again", j.read([]simCall{{Seq: 1, Unit: "u", Term: 3, Effect: "created"}}), "")
	j.of(2)
	wantError(t, "a unit twice", j.read([]simCall{{Seq: 2, Unit: "u", Term: 3, Effect: "created"}}), "a second time")
	wantError(t, "an older leader", j.read([]simCall{{Seq: 3, Unit: "v", Term: 2, Effect: "created"}}), "heeded in term 2")
}

// TestKindsHaveNames: a failure names the kinds that struck, and --only takes them.
func TestKindsHaveNames(t *testing.T) {
	t.Parallel()
	names := map[string]bool{}
	for _, k := range Kinds() {
		if k.Name == "" || k.Description == "" || names[k.Name] {
			t.Errorf("%q (%s) is no name of its own", k.Name, k.Description)
		}
		names[k.Name] = true
	}
	if len(names) < 40 {
		t.Errorf("there are %d kinds of faults, want at least 40", len(names))
	}
}
