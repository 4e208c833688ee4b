package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

func TestImportPrunes(t *testing.T) {
	t.Parallel()
	server := startServer(t, "memory")
	filled(t, server)
	before := exportOf(t, server)
	oprc(t, server, "name: extra\nversion: 1\n---\nname: extra2\nversion: 1\ndependencies: [extra]\n", "apply", "-f", "-").want(t, cli.ExitOK)
	oprc(t, server, "", "create", "cluster", "more", "--url", "http://127.0.0.1:1").want(t, cli.ExitOK)
	r := oprc(t, server, before, "import", "-f", "-", "--prune").want(t, cli.ExitOK)
	contains(t, r.out, "package/extra deleted", "package/extra2 deleted", "cluster/more deleted")
	equal(t, exportOf(t, server), before)
}

func TestImportRefuses(t *testing.T) {
	t.Parallel()
	server := startServer(t, "memory")
	empty := exportOf(t, server)
	for name, test := range map[string]struct{ in, want string }{
		"nothing":   {"# nothing\n", "there are no documents"},
		"unknown":   {"name: a\nversion: 1\nwhat: 2\n", "is not a known field"},
		"invalid":   {"name: a\nversion: 1\n---\nruntime_states:\n- key: ''\n", "document 2: runtime_states[0].key"},
		"twice":     {"name: a\nversion: 1\n---\nname: a\nversion: 2\n", "more than once"},
		"malformed": {"name: [\n", "document 1"},
		"circle":    {"name: a\ndependencies: [b]\n---\nname: b\ndependencies: [a]\n", "form a cycle: a -> b -> a"},
		"third":     {"name: a\n---\n\n---\nname: b\nfunctions:\n- {key: f, config: [\n", "document 3"},
	} {
		r := oprc(t, server, test.in, "import", "-f", "-").want(t, cli.ExitUsage)
		contains(t, name+": "+r.err, test.want)
	}
	oprc(t, server, "", "import").want(t, cli.ExitUsage)
	equal(t, exportOf(t, server), empty)
}

// TestImportOfWhatWasCutOff truncates an export at every point where a copy could end.
func TestImportOfWhatWasCutOff(t *testing.T) {
	t.Parallel()
	server := startServer(t, "memory")
	oprc(t, server, "name: a\n---\nname: b\nfunctions:\n- key: find\n  config: {PORT: \"80\", INDEX: /var/lib}\n", "apply", "-f", "-", "--allow", "image:find").want(t, cli.ExitOK)
	whole := oprc(t, server, "", "export").want(t, cli.ExitOK).out
	want := exportOf(t, server)
	within := strings.Index(whole, "/var/lib")
	beforeLast := strings.LastIndex(whole, "---\n")
	// What earlier releases write, which has neither marks nor a closing line.
	earlier := "# cluster 3f at index 12\n---\nname: a\n---\nname: b\nfunctions:\n  - key: find\n    config:\n      INDEX: /var/lib\n"
	for name, test := range map[string]struct {
		in string
		// plain and pruned are what import says without and with --prune.
		plain, pruned string
		code          int
	}{
		"within a value":             {whole[:within+4], "ends within document 2", "ends within document 2", cli.ExitUsage},
		"after a line":               {whole[:strings.LastIndex(whole, "functions:")], "ends within document 2", "ends within document 2", cli.ExitUsage},
		"between documents":          {whole[:beforeLast], "some may be missing", "--prune would delete", cli.ExitOK},
		"before the last line":       {whole[:strings.Index(whole, "# end")], "some may be missing", "--prune would delete", cli.ExitOK},
		"earlier, whole":             {earlier, "some may be missing", "--prune would delete", cli.ExitOK},
		"earlier, within a value":    {earlier[:len(earlier)-3], "ends within document 2", "ends within document 2", cli.ExitUsage},
		"a document is lost in it":   {whole[:strings.Index(whole, "---\n")] + whole[beforeLast:], "counts 2 documents", "--prune would delete", cli.ExitOK},
		"by hand, without its break": {"name: a", "some may be missing", "--prune would delete", cli.ExitOK},
	} {
		r := oprc(t, server, test.in, "import", "-f", "-", "--prune").want(t, cli.ExitUsage)
		contains(t, name+": "+r.err, test.pruned)
		equal(t, name+"\n"+exportOf(t, server), name+"\n"+want)
		r = oprc(t, server, test.in, "import", "-f", "-").want(t, test.code)
		contains(t, name+": "+r.err, test.plain)
		oprc(t, server, whole, "import", "-f", "-").want(t, cli.ExitOK)
	}
	// The way out that the message names.
	r := oprc(t, server, earlier, "import", "-f", "-", "--prune").want(t, cli.ExitUsage)
	_, line, _ := strings.Cut(r.err, "end it with the line\n")
	line, _, _ = strings.Cut(line, "\n")
	oprc(t, server, earlier+strings.TrimSpace(line)+"\n", "import", "-f", "-", "--prune").want(t, cli.ExitOK)
}

// TestImportTakesWhatExportWrites uses more documents and values than a manifest file may have.
func TestImportTakesWhatExportWrites(t *testing.T) {
	t.Parallel()
	server := startServer(t, "memory")
	// Documents of JSON with short lists are what costs least for so many values.
	parameters := `["a"` + strings.Repeat(`,"a"`, 999) + `]`
	var packages strings.Builder
	const count, described = 1010, 301
	for i := range count {
		fmt.Fprintf(&packages, "---\n{\"name\":\"team-%04d\"", i)
		if i < described {
			packages.WriteString(`,"functions":[{"key":"f"}],"classes":[{"key":"K","function_bindings":[{"name":"f","function_key":"f","access_modifier":"PUBLIC","parameters":` + parameters + `}]}]`)
		}
		packages.WriteString("}\n")
	}
	oprc(t, server, packages.String(), "import", "-f", "-", "--allow", "image:f").want(t, cli.ExitOK)
	r := oprc(t, server, oprc(t, server, "", "export").want(t, cli.ExitOK).out, "import", "-f", "-", "--prune").want(t, cli.ExitOK)
	if got := strings.Count(r.out, " unchanged\n"); got != count || strings.Count(r.out, "\n") != count {
		t.Errorf("%d of %d packages are unchanged:\n%.300s", got, count, r.out)
	}
}

// Earlier releases wrote any space as it is.
func TestOlderExportsHaveSpacesOfAnyKind(t *testing.T) {
	inBubble(t, testOlderExportsHaveSpacesOfAnyKind)
}

func testOlderExportsHaveSpacesOfAnyKind(t *testing.T) {
	server := startNode(t)
	const text = "name: shop\nversion: one\u00a0\n"
	oprc(t, server, text, "import", "-f", "-").want(t, cli.ExitUsage)
	oprc(t, server, "# cluster 3f at index 12\n"+text, "import", "-f", "-").want(t, cli.ExitOK)
	r := oprc(t, server, "", "get", "package", "shop", "-o", "json").want(t, cli.ExitOK)
	contains(t, r.out, "\"one\u00a0\"")
}
