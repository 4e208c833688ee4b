package objects

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"unicode/utf16"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/model"
)

const (
	firstLine  = `{"oprc_pm_export":1,"deployment":"d","collections":["a","b"]}` + "\n"
	plainLines = `{"id":"7","entries":{"K":[1.0,{"x":"}\\"}],"name":"Zoë \"{<"}}
{"id":"c1","partition":1,"entries":{}}
{"id":"c1","collection":"b","partition":1,"entries":{},"text":{"t":"a\nb"}}
`
	wholeExport = firstLine + plainLines + `{"count":3}` + "\n"
)

func collectionsNamed(names ...string) (all []model.ObjectCollection) {
	for _, name := range names {
		all = append(all, model.ObjectCollection{Name: name, Partitions: 2})
	}
	return all
}

// exportOfFile reads a file and writes its objects as an export.
func exportOfFile(file io.Reader) (string, error) {
	var out strings.Builder
	r, w := NewReader(file), NewWriter(&out, "d", []string{"a", "b"})
	for {
		o, err := r.Next()
		if errors.Is(err, io.EOF) {
			err = w.Finish()
			return out.String(), err
		}
		if err == nil {
			err = w.Write(o)
		}
		if err != nil {
			return "", err
		}
	}
}

func TestFilesAsPeopleSaveThem(t *testing.T) {
	t.Parallel()
	array := "[" + strings.ReplaceAll(strings.TrimSpace(wholeExport), "\n", ",") + "]"
	var pretty bytes.Buffer
	if err := json.Indent(&pretty, []byte(array), "", ""); err != nil {
		t.Fatal(err)
	}
	crlf := strings.ReplaceAll(wholeExport, "\n", "\r\n")
	var wide []byte
	for _, unit := range utf16.Encode([]rune("\uFEFF" + crlf)) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}
	for name, file := range map[string]string{
		"clean":            wholeExport,
		"plain":            plainLines,
		"crlf":             crlf,
		"marks":            "\uFEFF" + strings.ReplaceAll(plainLines, "\n", "\n\uFEFF"),
		"utf16":            string(wide),
		"blank_lines":      "\n" + strings.ReplaceAll(wholeExport, "\n", " \n\t\n"),
		"no_final_newline": strings.TrimSpace(wholeExport),
		"array":            array,
		"pretty_array":     pretty.String(),
		"pretty_objects":   strings.Trim(pretty.String(), "[]"),
		"sorted_header":    strings.Replace(wholeExport, firstLine, `{"collections":["a","b"],"oprc_pm_export":1}`, 1),
		"ids":              strings.NewReplacer(`"c1"`, `"C1"`, `"7"`, `7`).Replace(wholeExport),
		"first_collection": strings.Replace(wholeExport, `"7"`, `"7","collection":"a"`, 1),
	} {
		for _, in := range []io.Reader{strings.NewReader(file), iotest.OneByteReader(strings.NewReader(file))} {
			if got, err := exportOfFile(model.NewTextReader(in)); err != nil || got != wholeExport {
				t.Errorf("%s: got %s, %v", name, got, err)
			}
		}
		if got, err := CheckFile(model.NewTextReader(strings.NewReader(file)), collectionsNamed("a", "b")); err != nil || got.Count != 3 {
			t.Errorf("%s: the check gives %v, %v", name, got, err)
		}
	}
}

func TestFileRefusalsNameLineAndCause(t *testing.T) {
	t.Parallel()
	const x, y = `{"id":"x"}` + "\n", `{"id":"y"}` + "\n"
	for file, want := range map[string]string{
		"":                                     "the file is empty",
		"\uFEFF\r\n[]":                         "the file is empty",
		"id,count\r\nc1,5\r\n":                 `line 1: found "id,count" in place of an object`,
		x + "- id: c1\n":                       `line 2: found "- id: c1"`,
		"\x1f\x8b\x08\x00":                     "line 1: the file is compressed",
		"[" + x:                                "line 2: the file is cut off",
		x + `{"id":"c1","count":5}`:            `line 2: unknown member "count": the entries of an object belong in "entries"`,
		x + `{"count":5,"name":"Ann"}`:         `line 2: unknown member "count"`,
		"\n{\n\"id\":\"x\",\n\"text\":5\n}":    `line 4: "text" must be an object`,
		`{"id":"z","entries":{}` + "\n" + x:    "line 1: malformed JSON: the object ends too early",
		y + `{"id":"z}` + "\n" + x:             "line 2: malformed JSON: the object ends too early",
		x + "{\"text\":{\"k\":\"\xe9\"}}":      "line 2: not valid UTF-8",
		x + y + "\n" + `{"id":"X"}`:            `line 4: the id "x" is already on line 1`,
		`[{"id":"y"},{"id":7},{"id":"7"}]`:     `line 1, object 3: the id "7" is already on line 1, object 2`,
		x + `{"id":"x","collection":"a"}`:      `line 2: the id "x" is already on line 1`,
		x + `{"id":"x","partition":2}`:         `line 2: the object "x" is in partition 2, but the collection a has only 2 partitions`,
		x + `{"id":"x","collection":"c"}`:      `line 2: the deployment has no collection for "c", only a, b`,
		firstLine + x:                          "line 2: the export is cut off after 1 object",
		firstLine + x + `{"count":2}`:          `line 3: the export has 1 object, but its count is "2"`,
		firstLine + `{"count":2}`:              `jq -c 'select(.id)'`,
		firstLine + x + `{"error":"no\npod"}`:  `line 3: the export has failed after 1 object: "no\npod"`,
		x + `{"count":1}`:                      "line 2: a count without",
		firstLine + `{"count":0,}`:             "line 2: malformed JSON",
		wholeExport + wholeExport:              "line 6: another export begins here",
		x + wholeExport:                        "line 2: another export begins here",
		wholeExport + x:                        "line 6: an object follows the count",
		wholeExport + `{"count":3}`:            "line 6: the export has a second count",
		wholeExport + "done":                   `line 6: found "done"`,
		`{"oprc_pm_export":2,"collections":7}`: "line 1: the export has format 2",
		`{"oprc_pm_export":true}`:              "line 1: the first line of an export must be like",
	} {
		_, err := CheckFile(strings.NewReader(file), collectionsNamed("a", "b"))
		if model.CodeOf(err) != model.CodeInvalid || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", file, err, want)
		}
	}
}

// Fault: an export is cut off at any byte, or its connection breaks there.
// Expected: both checks refuse it.
func TestExportCutOffAnywhereIsRefused(t *testing.T) {
	t.Parallel()
	for n := range len(wholeExport) - 1 {
		part := wholeExport[:n]
		_, fileErr := CheckFile(strings.NewReader(part), collectionsNamed("a", "b"))
		exportErr := CheckExport(strings.NewReader(part), new(atomic.Int64), nil, nil)
		for _, err := range []error{fileErr, exportErr} {
			if err == nil || n > 0 && !strings.Contains(err.Error(), "cut off") {
				t.Errorf("%q: got %v", part, err)
			}
		}
		if err := CheckExport(io.MultiReader(strings.NewReader(part), iotest.ErrReader(io.ErrClosedPipe)), new(atomic.Int64), nil, nil); !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("%q, then a broken connection: got %v", part, err)
		}
	}
}

func TestLineBeyondTheLimitIsNotReadToItsEnd(t *testing.T) {
	t.Parallel()
	file := strings.NewReader("\n" + `{"id":"a","text":{"k":"` + strings.Repeat("x", 2<<20))
	r := NewReader(file)
	r.split.limit = 1 << 20
	if _, err := r.Next(); err == nil || !strings.Contains(err.Error(), "line 2: the object takes more than 1 MiB") || file.Len() == 0 {
		t.Errorf("got %v, with %d bytes left", err, file.Len())
	}
}

func TestCheckFilePairsCollections(t *testing.T) {
	t.Parallel()
	const onlyFirst = firstLine + `{"id":"x"}{"count":1}`
	for _, c := range []struct{ file, target, want string }{
		{wholeExport, "c b a", "map[:a b:b]"},
		{wholeExport, "y x z", "map[:y b:x]"},
		{plainLines, "c b", "map[:c b:b]"},
		{onlyFirst, "x", "map[:x]"},
		{onlyFirst, "x a", "map[:a]"},
		{firstLine + `{"count":0}`, "x", "map[]"},
		{wholeExport, "x", `line 4: the deployment has no collection for "b", only x; collections with other names are paired in order`},
		{wholeExport, "b x", `line 2: the deployment has no collection for "a", only b, x; collections are paired by name`},
		{plainLines, "x y", `line 3: the deployment has no collection for "b"`},
	} {
		checked, err := CheckFile(strings.NewReader(c.file), collectionsNamed(strings.Fields(c.target)...))
		if got := fmt.Sprint(checked.Collections, err); !strings.Contains(got, c.want) || (err == nil) != strings.HasPrefix(c.want, "map") {
			t.Errorf("into %s: got %s, want %s", c.target, got, c.want)
		}
	}
}

func TestCheckExport(t *testing.T) {
	t.Parallel()
	var export bytes.Buffer
	w := NewWriter(&export, "d", []string{"a"})
	large := model.Object{ID: "large", Entries: map[string]model.ObjectValue{"k": {Data: make([]byte, MaxEntryBytes)}, "small": {}}}
	if err := errors.Join(w.Write(model.Object{ID: "a"}), w.Write(large), w.Write(model.Object{ID: "z"}), w.Finish()); err != nil {
		t.Fatal(err)
	}
	var told []any
	var count atomic.Int64
	err := CheckExport(&export, &count, nil, func(id, key string, size int) { told = append(told, id, key, size) })
	if diff := cmp.Diff(told, []any{"large", "k", MaxEntryBytes + 1}); diff != "" || count.Load() != 3 || err != nil {
		t.Errorf("got %d, %v (-got +want)\n%s", count.Load(), err, diff)
	}

	if err := NewWriter(&export, "d", nil).Fail(errors.New("the pod is gone")); err != nil {
		t.Fatal(err)
	}
	for file, want := range map[string]string{export.String(): "the pod is gone", plainLines: "the first line of the export is missing"} {
		if err := CheckExport(strings.NewReader(file), &count, nil, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", file, err, want)
		}
	}
}
