package main

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// strangeTexts are what people write into descriptions and values, and what a reader of YAML
// could take for something else.
var strangeTexts = []string{
	"", " ", "yes", "No", "null", "~", "1.0", "007", "0x1f", "1e3", "2026-01-01", "12:30", "a: b", "- a", "# no comment", "x #y",
	"---", "...", "# end of export: 3 documents", "---\nname: other\n...\n", "line\nline\n", "line\n\n", "\n", "\nx", "  indented\nless", "tab\there", "\ttab",
	"ends with a space ", "'", `"`, `\`, `\n`, "{a: b}", "[a", "&a", "*a", "!a", "%a", "@a", "`a", "|", ">", "?", ": ", "<<", "=",
	"東京", "e\u0301", "👩‍👩‍👧", "\u00a0", "\u2028", "\ufeff", "\u0085", "\x7f", "a\r\nb", "${HOME}",
}

// documentMaker makes random documents that the server accepts.
type documentMaker struct{ *rand.Rand }

func (m documentMaker) text() string {
	text := strangeTexts[m.IntN(len(strangeTexts))]
	if m.IntN(4) == 0 {
		text += strangeTexts[m.IntN(len(strangeTexts))]
	}
	return text
}

// stream makes some packages, each with deployments or none, as JSON documents that YAML
// reads too.
func (m documentMaker) stream(t *testing.T, packages int) string {
	t.Helper()
	var stream strings.Builder
	add := func(v any) {
		text, err := cli.IndentedJSON(v, "")
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&stream, "---\n%s\n", text)
	}
	for i := range packages {
		name := fmt.Sprintf("p%d", i)
		config := map[string]string{}
		for k := range m.IntN(4) {
			config[fmt.Sprintf("K%d", k)] = m.text()
		}
		pkg := map[string]any{
			"name":      name,
			"metadata":  map[string]any{"description": m.text()},
			"functions": []any{map[string]any{"key": "f", "description": m.text(), "config": config}},
			"classes":   []any{map[string]any{"key": "C", "description": m.text(), "function_bindings": []any{map[string]any{"name": "f", "function_key": "f", "access_modifier": "PUBLIC"}}}},
		}
		if i > 0 && m.IntN(2) == 0 {
			pkg["dependencies"] = []string{fmt.Sprintf("p%d", m.IntN(i))}
		}
		add(pkg)
		if m.IntN(2) == 0 {
			add(map[string]any{"key": name + ".d", "package_name": name, "class_key": "C", "target_envs": []string{"oaas-1"}})
		}
	}
	return stream.String()
}

// TestWhatIsWrittenIsReadAgain stores random documents, and what the program writes of them
// in every way: nothing changes.
func TestWhatIsWrittenIsReadAgain(t *testing.T) {
	t.Parallel()
	for seed := range uint64(4) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			made := documentMaker{rand.New(rand.NewPCG(seed, 0))}.stream(t, 12)
			first, second := startServer(t, "memory"), startServer(t, "memory")
			oprc(t, first, made, "import", "-f", "-", "--allow", "image:f").want(t, cli.ExitOK)
			want := exportOf(t, first)

			oprc(t, second, oprc(t, first, "", "export").want(t, cli.ExitOK).out, "import", "--prune", "-f", "-").want(t, cli.ExitOK)
			equal(t, exportOf(t, second), want)
			for name, line := range userLines(t, first) {
				equal(t, name+userLines(t, second)[name], name+line)
			}
			for _, kind := range []string{"package", "deployment"} {
				for _, name := range names(t, first, kind) {
					for _, format := range []string{"yaml", "json"} {
						text := oprc(t, first, "", "get", kind, name, "-o", format).want(t, cli.ExitOK).out
						oprc(t, first, text, "diff", "-f", "-").want(t, cli.ExitOK)
						r := oprc(t, first, text, "apply", "-f", "-").want(t, cli.ExitOK)
						equal(t, r.out, kind+"/"+name+" unchanged\n")
					}
				}
			}
			equal(t, exportOf(t, first), want)
		})
	}
}

// names lists the resources of a kind.
func names(t *testing.T, server, kind string) []string {
	t.Helper()
	var found []struct{ Name, Key string }
	if err := json.Unmarshal([]byte(oprc(t, server, "", "get", kind, "-o", "json").want(t, cli.ExitOK).out), &found); err != nil {
		t.Fatal(err)
	}
	list := make([]string, len(found))
	for i, f := range found {
		list[i] = f.Name + f.Key
	}
	return list
}
