package export

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/google/go-cmp/cmp"
)

// readAll returns the documents of a stream, as INDEX@LINE and what is between the marks.
func readAll(t *testing.T, text string) ([]string, StreamEnd) {
	t.Helper()
	r := NewReader(strings.NewReader(text))
	var got []string
	for {
		d, err := r.Next()
		if errors.Is(err, io.EOF) {
			return got, r.End()
		}
		if err != nil {
			t.Fatal(err)
		}
		if line := 1 + strings.Count(text[:strings.Index(text, string(d.Text))], "\n"); line > d.Line {
			t.Errorf("document %d is said to begin in line %d, and does in %d", d.Index, d.Line, line)
		}
		got = append(got, string(d.Text))
	}
}

func TestReaderCutsAtMarks(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		text string
		want []string
	}{
		"nothing":          {"", nil},
		"comments":         {"# a\n\n# b", nil},
		"one":              {"a: 1", []string{"a: 1"}},
		"no first mark":    {"a: 1\n---\nb: 2\n", []string{"a: 1\n", "---\nb: 2\n"}},
		"comment before":   {"# c\n---\na: 1\n", []string{"# c\n---\na: 1\n"}},
		"empty":            {"---\n---\na: 1\n", []string{"---\n", "---\na: 1\n"}},
		"beside the mark":  {"--- {a: 1}\n--- # c\nb: 2\n", []string{"--- {a: 1}\n", "--- # c\nb: 2\n"}},
		"CRLF":             {"---\r\na: 1\r\n---\r\nb: 2\r\n", []string{"---\r\na: 1\r\n", "---\r\nb: 2\r\n"}},
		"end marks":        {"a: 1\n...\n---\nb: 2\n...\n# c\n", []string{"a: 1\n...\n", "---\nb: 2\n...\n"}},
		"directives":       {"%YAML 1.2\n---\na: 1\n...\n%YAML 1.2\n---\nb: 2\n", []string{"%YAML 1.2\n---\na: 1\n...\n", "%YAML 1.2\n---\nb: 2\n"}},
		"marks in content": {"a: |\n  ---\n  ...\n  # end of export: 1 document\nb: ---x\n----\n", []string{"a: |\n  ---\n  ...\n  # end of export: 1 document\nb: ---x\n----\n"}},
		"a long line":      {"a: " + strings.Repeat("x", 200_000) + "\n---\nb: 2\n", []string{"a: " + strings.Repeat("x", 200_000) + "\n", "---\nb: 2\n"}},
	} {
		got, _ := readAll(t, test.text)
		if diff := cmp.Diff(test.want, got); diff != "" {
			t.Errorf("%s: -want +got\n%s", name, diff)
		}
	}
}

func TestReaderSeesWhatIsMissing(t *testing.T) {
	t.Parallel()
	const earlier = "# cluster 3f at index 12\n---\nname: a\n---\nname: b\n"
	const export = "# cluster 3f at index 12\n" + endMarkNotice + "\n---\nname: a\n...\n---\nname: b\n...\n# end of export: 2 documents\n"
	for name, test := range map[string]struct {
		text  string
		cut   bool
		doubt string
	}{
		"whole":                     {export, false, ""},
		"without the last break":    {strings.TrimSuffix(export, "\n"), false, ""},
		"from Windows":              {strings.ReplaceAll(export, "\n", "\r\n"), false, ""},
		"two joined":                {export + export, false, ""},
		"end marks removed":         {strings.ReplaceAll(export, "\n...", ""), false, ""},
		"nothing":                   {"# end of export: 0 documents\n", false, ""},
		"by hand":                   {"name: a\n", false, "does not end with the number"},
		"by hand, in one line":      {"name: a", false, "does not end with the number"},
		"of an earlier release":     {earlier, false, "does not end with the number"},
		"earlier, cut in a line":    {earlier[:len(earlier)-1], true, "does not end with the number"},
		"a document too few":        {strings.Replace(export, "---\nname: a\n...\n", "", 1), false, "counts 2 documents, but 1 come before it"},
		"joined, the first too few": {strings.Replace(export, "---\nname: a\n...\n", "", 1) + export, false, "but 1 come before it"},
		"joined, the second cut":    {export + export[:strings.Index(export, "# end")], false, "does not end with the number"},
	} {
		_, end := readAll(t, test.text)
		if end.Truncated != test.cut || !strings.Contains(end.Warning, test.doubt) || (end.Warning == "") != (test.doubt == "") {
			t.Errorf("%s: got %+v, want cut %v and doubt %q", name, end, test.cut, test.doubt)
		}
	}
	// A truncated export is never mistaken for a complete one, nor a partial document for a whole
	// one.
	for n := range len(export) - len("s\n") {
		_, end := readAll(t, export[:n])
		if end.Warning == "" {
			t.Errorf("the first %d of %d bytes pass for the whole", n, len(export))
		}
		last := export[:n][strings.LastIndex(export[:n], "name:")+1:]
		if within := strings.Contains(export[:n], "name:") && !strings.Contains(last, "..."); within && !end.Truncated {
			t.Errorf("the first %d bytes end within a document, and it is not seen:\n%s", n, export[:n])
		}
	}
}

// TestLineBreaks: a lone carriage return ends a line, wherever the text is cut on its way.
func TestLineBreaks(t *testing.T) {
	t.Parallel()
	const text = "# c\r\r---\ra: 1\r\n---\r\nb: 2\r---\rc: 3\r"
	for name, source := range map[string]io.Reader{
		"at once": strings.NewReader(text), "byte by byte": iotest.OneByteReader(strings.NewReader(text)),
	} {
		r := NewReader(source)
		for _, want := range []string{"# c\n\n---\na: 1\r\n", "---\r\nb: 2\n", "---\nc: 3\n"} {
			if d, err := r.Next(); err != nil || string(d.Text) != want {
				t.Errorf("%s: got %q, %v, want %q", name, d.Text, err, want)
			}
		}
		if d, err := r.Next(); !errors.Is(err, io.EOF) {
			t.Errorf("%s: got %q, %v, want the end", name, d.Text, err)
		}
	}
}
