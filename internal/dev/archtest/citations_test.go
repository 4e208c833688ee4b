package archtest

import (
	"fmt"
	"go/ast"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	testNamePattern  = regexp.MustCompile(`(?:\b(\w+)\.)?\b((?:Test|Fuzz|Benchmark)[A-Z]\w*)`)
	testFuncPrefixes = []string{"Test", "Fuzz", "Benchmark"}
)

// A testFunc is where a test, fuzz target or benchmark stands.
type testFunc struct{ pkg, dir string }

// testFuncs finds all of them, by name.
func testFuncs(tr *tree) map[string][]testFunc {
	found := map[string][]testFunc{}
	for _, f := range tr.files {
		for _, decl := range f.ast.Decls {
			fn, ok := decl.(*ast.FuncDecl)
			if ok && slices.ContainsFunc(testFuncPrefixes, func(p string) bool { return strings.HasPrefix(fn.Name.Name, p) }) {
				found[fn.Name.Name] = append(found[fn.Name.Name], testFunc{strings.TrimSuffix(f.ast.Name.Name, "_test"), f.dir()})
			}
		}
	}
	return found
}

// checkCitations looks up every test that the documents name: package.TestX, or just TestX in a
// document beside or above the package. Each test may be cited only once, because two descriptions
// of it would soon diverge.
func checkCitations(tr *tree, docs map[string]string) []string {
	tests := testFuncs(tr)
	var findings []string
	cited := map[string]string{}
	for _, name := range sortedKeys(docs) {
		below := path.Dir(name) + "/..."
		for i, line := range strings.Split(docs[name], "\n") {
			at := fmt.Sprintf("%s:%d", name, i+1)
			for _, m := range testNamePattern.FindAllStringSubmatch(line, -1) {
				n := slices.IndexFunc(tests[m[2]], func(f testFunc) bool {
					return f.pkg == m[1] || m[1] == "" && covers(below, f.dir)
				})
				if n < 0 {
					findings = append(findings, fmt.Sprintf("%s names %s, which does not exist; a test that is not below the document is named package.TestX", at, m[0]))
					continue
				}
				full := tests[m[2]][n].pkg + "." + m[2]
				if cited[full] != "" {
					findings = append(findings, fmt.Sprintf("%s names %s, which stands in %s already: say it in one place, and link there", at, full, cited[full]))
					continue
				}
				cited[full] = at
			}
		}
	}
	return findings
}

func TestDocumentsNameTestsOnce(t *testing.T) {
	t.Parallel()
	report(t, checkCitations(workingCopy(t), documents(t)))
}

func TestCitationsCatches(t *testing.T) {
	t.Parallel()
	tr := sources(t, map[string]string{
		"crm/plan/a_test.go": "package plan_test\nfunc TestA() {}\n",
		"fsm/a_test.go":      "package fsm\nfunc TestA() {}\nfunc FuzzB() {}\n",
	})
	tests := []struct {
		name string
		docs map[string]string
		want string
	}{
		{"ok", map[string]string{"docs/a.md": "`plan.TestA`, `fsm.TestA/case`", "fsm/DESIGN.md": "`FuzzB`"}, ""},
		{"err_gone", map[string]string{"docs/a.md": "`fsm.TestGone`"}, "docs/a.md:1 names fsm.TestGone, which does not exist"},
		{"err_in_another_package", map[string]string{"docs/a.md": "`plan.FuzzB`"}, "names plan.FuzzB, which does not exist"},
		{"err_not_below", map[string]string{"crm/DESIGN.md": "`FuzzB`"}, "names FuzzB, which does not exist"},
		{"err_twice", map[string]string{"docs/a.md": "\n`plan.TestA`\n`plan.TestA/case`"}, "docs/a.md:3 names plan.TestA, which stands in docs/a.md:2 already"},
		{"err_in_two_documents", map[string]string{"crm/DESIGN.md": "`TestA`", "docs/a.md": "`plan.TestA`"}, "docs/a.md:1 names plan.TestA, which stands in crm/DESIGN.md:1 already"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			got := strings.Join(checkCitations(tr, tt.docs), "\n")
			if tt.want == "" && got != "" || !strings.Contains(got, tt.want) {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}
