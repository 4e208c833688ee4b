package decode

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v4"
)

// cutSeeds are texts in which marks of lists and objects are mere text, or the other way round.
var cutSeeds = []string{
	"- a, b, - c\n- 'a, ''b'', [c'\n- \"a, \\\", - b\\\n  - c\"\n- a\n  - b, c\n  \"d\n- e\n",
	"- |\n  - a, b\n\n   - 'c\n  # d\n  # e\n  # f\n- >2+\n    - a\n\n# b\n# c\n# d\n\n- k: |-\n   [a,\n  l: |\n  m: 1\n",
	"--- |\n- a\n---\n- b\n", "- - a\n  - b\n-\n- ? a\n  : b\n  c:\n  - d\n  - e: f\n", "  - a\r\n  - b\r  - c\u0085  - d\u2028  - e",
	"[a, 'b, c', \"é, d\", [e, f], {g: h, i, \"j\":k, l:m}, n: o, ? p : q,\n r\n s, t#u, #v, w\n x,]\n---\n[1,2]",
	"&r !!seq\n- &a {b: c}\n- *a\n- {<<: *a, &k d: e}\n- *k : f\n- &a g\n- *a\n", "&r [a, b, *r]", "- &a b\n---\n- *a\n",
	"%TAG !e! tag:yaml.org,2002:\n---\n- !e!str 1\n- !<tag:yaml.org,2002:str> 2\n...\n%TAG !f! tag:yaml.org,2002:\n--- [!f!str 1, !f!str 2]\n",
	"a: #fff\n# b\n# c\n# d\ne:\n- f: #g\n  # h\n #i\n  #j\n- k\n... # l\n--- # m\n---\n", "[a, b]: c", "[a,, b]", "- a\n- b\nc: d", "- [a,\n- b]\n- c",
	"- &a [b, &c [d], e]\n- [*a, *c]\n- &a\n  f: &a [g]\n  h: i\n- *a\n- &a j: [k]\n  l: m\n- *a\n- n: &a\n  o: [p]\n- [&c , [q], *a, *c]\n",
	"-\ta\n- b:\tc\n\t# d\n- \"e\": f\n  'g':\n    h\n    - i\n", "[a,? 0, #0\n]",
}

// parsedValues lists every value that next yields, with its document, position and content. The
// elements of a top-level list follow each other, whatever part they are in. most is the
// largest number of values in a document, or with each in such an element. It counts neither the
// root nor what aliases repeat; expanded counts the latter.
func parsedValues(next func() (*yaml.Node, bool, error), lines []string, each bool) (values []string, most, expanded int, err error) {
	var count func(y *yaml.Node) int
	count = func(y *yaml.Node) (n int) {
		for i, child := range y.Content {
			if y.Kind != yaml.MappingNode || i%2 == 1 {
				n++
			}
			n += count(child)
		}
		return n
	}
	for {
		root, resumed, err := next()
		if errors.Is(err, io.EOF) {
			return values, most, expanded, nil
		} else if err != nil {
			return nil, 0, 0, err
		}
		recursive := false
		walkYAML(root, func(y *yaml.Node) {
			if y == root && resumed {
				return
			}
			text := fmt.Sprintf("%d:%d kind %d, style %d, %s &%s %q", y.Line, y.Column, y.Kind, y.Style, y.ShortTag(), y.Anchor, y.Value)
			if y.Kind == yaml.ScalarNode && y.Value == "" && y.Style == 0 {
				// In [a: ], the library takes the position of the null from a token that it has reused.
				_, text, _ = strings.Cut(text, " ")
			}
			if y.Alias != nil {
				expanded += count(y.Alias)
				recursive = recursive || y.Alias == root
				text += fmt.Sprintf(" of %d:%d", y.Alias.Line, y.Alias.Column)
			}
			for i := 0; y.Kind == yaml.MappingNode && i < len(y.Content); i += 2 {
				// The library may also attach a comment that stands far above a name, or after the comma that ends its element.
				name, value := y.Content[i], y.Content[i+1]
				comment, isEmpty := swallowed(name), value.Kind == yaml.ScalarNode && value.Value == ""
				before, endsLine := strings.CutSuffix(lines[name.Line-1], comment)
				replacesValue := endsLine && strings.HasSuffix(strings.TrimRight(before, " \t"), ":")
				if comment != "" && isEmpty && replacesValue {
					text += " " + comment
				}
			}
			values = append(values, text)
		})
		if recursive {
			return nil, 0, 0, errors.New("the document holds itself")
		}
		if root.Kind == yaml.MappingNode && len(root.Content) > 0 && root.Content[0].Kind == yaml.SequenceNode {
			return nil, 0, 0, errors.New("what began as a top-level list is a name, and names must be text")
		}
		if !each || root.Kind != yaml.SequenceNode {
			most = max(most, count(root))
			continue
		}
		for _, element := range root.Content {
			most = max(most, 1+count(element))
		}
	}
}

var lineBreak = regexp.MustCompile("\r\n|[\r\n\u0085\u2028\u2029]")

// checkPieces compares the library's reading of a whole text with that of its smallest pieces, and
// the count of its values with the true one. It reports whether the text is well-formed.
func checkPieces(t *testing.T, text string) (wellFormed bool) {
	t.Helper()
	data := []byte(text)
	if !utf8.Valid(data) || strings.ContainsFunc(text, func(c rune) bool { return isControl(c) || 0x7f <= c && c < 0xa0 && c != 0x85 || c == 0xfeff }) {
		return false // the library refuses these characters, but does not see a blanked comment
	}
	lines := lineBreak.Split(string(data)+"\n", -1)
	for _, each := range []bool{false, true} {
		decoder := yaml.NewDecoder(strings.NewReader(string(data)))
		want, most, expanded, wantErr := parsedValues(func() (*yaml.Node, bool, error) {
			var document yaml.Node
			if err := decoder.Decode(&document); err != nil {
				return nil, false, err
			}
			return document.Content[0], false, nil
		}, lines, each)
		cut := cutYAML(data, each, 1, MaxValues)
		got, _, _, err := parsedValues(newYAMLParser(cut).next, lines, each)
		if (err == nil) != (wantErr == nil) {
			t.Fatalf("%q in pieces: got error %v, want %v", text, err, wantErr)
		}
		if err != nil {
			return false
		}
		if diff := cmp.Diff(got, want); diff != "" {
			t.Fatalf("%q in pieces (-got +want):\n%s", text, diff)
		}
		if cut.expanded > expanded {
			t.Fatalf("%q: %d values were counted for aliases, which repeat %d", text, cut.expanded, expanded)
		}
		refused := func(limit int) bool {
			pieces := cutYAML(data, each, 1, limit).pieces
			return pieces[len(pieces)-1].refusal != nil
		}
		if refused(most) {
			t.Fatalf("%q, each %t: more values were counted than its %d", text, each, most)
		}
		// The count leaves out an element of the top-level list, the value in [? a], and a member
		// without a name after one without a value.
		if most > 3 && !refused(most/2-1) {
			t.Fatalf("%q, each %t: fewer than half of its %d values were counted", text, each, most)
		}
	}
	return true
}

// FuzzPiecesAgree holds the scanner to the library: it never counts more values than there are, so
// it refuses nothing that is within the limits, and pieces mean what the whole text means.
func FuzzPiecesAgree(f *testing.F) {
	for _, seed := range cutSeeds {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) { checkPieces(t, text) })
}

// TestPiecesAgree is FuzzPiecesAgree for texts that are put together from YAML's marks. Far more of
// them are well-formed than of random bytes.
func TestPiecesAgree(t *testing.T) {
	t.Parallel()
	words := []string{
		"- ", "- ", "\n- ", "\n- ", "\n  - ", "\n", "\n", "\n ", "\n  ", "\n   ", " ", "\t", "\r\n", "a", "b", "é", "a: ", "b: ", ": ", ":", "? ", "?", "-",
		",", ", ", "[", "]", "{", "}", "[a, b]", "{a: b}", "'", "\"", "'a, b'", "\"a, b\"", "\\", "|", "|\n  ", ">+\n ", "|1\n ", "#", " #c", "\n#c", "\n #c\n#c\n",
		"&a ", "*a", "! ", "!!str ", "\n---\n", "\n--- ", "\n...\n", "%TAG ! x\n",
	}
	random := rand.New(rand.NewPCG(1, 2))
	wellFormed := 0
	for range 20_000 {
		around := [][2]string{{"", ""}, {"- ", "\n- z"}, {"[", ", z]"}, {"k: ", "\nz: z"}, {"- &a ", "\n- *a"}, {"[&a ", ", *a]"}}[random.IntN(6)]
		text := around[0]
		for range 1 + random.IntN(12) {
			text += words[random.IntN(len(words))]
		}
		if checkPieces(t, text+around[1]) {
			wellFormed++
		}
	}
	if wellFormed < 2_000 {
		t.Errorf("only %d texts were well-formed", wellFormed)
	}
}
