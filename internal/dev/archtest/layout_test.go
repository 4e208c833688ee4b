package archtest

import (
	"fmt"
	"go/ast"
	"go/types"
	"strings"
	"testing"
)

// checkLayout returns the packages and types of the command line, the API and the dispatcher that have outgrown their
// limits, and says if internal has too many entries.
func checkLayout(tr *tree) []string {
	files, lines, methods, entries := map[string]int{}, map[string]int{}, map[string]int{}, map[string]bool{}
	for _, f := range tr.files {
		if below, ok := strings.CutPrefix(f.path, "internal/"); ok {
			entry, _, _ := strings.Cut(below, "/")
			entries[entry] = true
		}
		isFront := covers("cmd/...", f.dir()) || covers("httpapi/...", f.dir())
		if f.test || !isFront && !anyCovers(dispatchRooms, f.dir()) {
			continue
		}
		if isFront {
			files[f.dir()]++
			lines[f.dir()] += f.lines
		}
		for _, decl := range f.ast.Decls {
			if fn, ok := decl.(*ast.FuncDecl); ok && fn.Recv != nil {
				methods[f.dir()+"."+strings.TrimPrefix(types.ExprString(fn.Recv.List[0].Type), "*")]++
			}
		}
	}
	var findings []string
	limit := func(name string, count, most int, what, advice string) {
		if count > most {
			findings = append(findings, fmt.Sprintf("%s has %d %s, more than %d: %s", name, count, what, most, advice))
		}
	}
	most := func(name string, inCommands, inAPI int) int {
		if strings.HasPrefix(name, "httpapi") {
			return inAPI
		}
		return inCommands
	}
	limit(commandRoot, files[commandRoot], maxRootFiles, "source files", "put commands into a package below its folder internal")
	limit("internal", len(entries), maxInternalEntries, "entries", "put the new package into one of them")
	for _, dir := range sortedKeys(lines) {
		limit(dir, lines[dir], most(dir, maxCommandLines, maxAPILines), "lines", "give some of its commands or routes a package of their own")
	}
	for _, name := range sortedKeys(methods) {
		allowed := most(name, maxCommandMethods, maxAPIMethods)
		if dir, _, _ := strings.Cut(name, "."); anyCovers(dispatchRooms, dir) {
			allowed = maxDispatchMethods
		}
		limit(name, methods[name], allowed, "methods", "give some of them a type or a package of their own")
	}
	return findings
}

func TestLayout(t *testing.T) {
	t.Parallel()
	report(t, checkLayout(workingCopy(t)))
}

// TestLayoutCatches proves that the checker accepts each limit, and refuses one more.
func TestLayoutCatches(t *testing.T) {
	t.Parallel()
	many := func(pattern, text string) func(int) map[string]string {
		return func(count int) map[string]string {
			files := map[string]string{"cmd/oprc-pm/a_test.go": "package p\nfunc (T) M() {}\n"}
			for i := range count {
				files[fmt.Sprintf(pattern, i)] = text
			}
			return files
		}
	}
	for what, tt := range map[string]struct {
		most  int
		files func(count int) map[string]string
	}{
		"source files": {maxRootFiles, many("cmd/oprc-pm/a%d.go", "package p\n")},
		"entries":      {maxInternalEntries, many("internal/p%d/below/a.go", "package p\n")},
		"lines":        {maxCommandLines, many("cmd/oprc-pm/internal/p/a%d.go", "package p\n")},
		"lines,":       {maxAPILines, many("httpapi/internal/p/a%d.go", "package p\n")},
		"methods,":     {maxAPIMethods, many("httpapi/a%d.go", "package p\nfunc (*T) M() {}\n")},
		"run has":      {maxDispatchMethods, many("crm/dispatch/a%d.go", "package p\nfunc (*run) M() {}\n")},
		"methods":      {maxCommandMethods, many("cmd/oprc-pm/internal/p/a%d.go", "package p\nfunc (*T) M() {}\n")},
	} {
		if got := checkLayout(sources(t, tt.files(tt.most))); len(got) > 0 {
			t.Errorf("%s at the limit: got %q, want nothing", what, got)
		}
		if got := checkLayout(sources(t, tt.files(tt.most+1))); len(got) != 1 || !strings.Contains(got[0], what) {
			t.Errorf("%s past the limit: got %q, want one finding", what, got)
		}
	}
}

// TestImportsRunOneWay keeps the order of the table: a package of the command line or of the API may
// import only those of its kind that stand above it.
func TestImportsRunOneWay(t *testing.T) {
	t.Parallel()
	above := map[string]bool{}
	for _, r := range rooms {
		for _, target := range r.mayImport {
			if r.path != commandRoot && (target == "*" && !covers(devRooms, r.path) || (covers("cmd/...", target) || covers("httpapi/...", r.path) && covers("httpapi/...", target)) && !above[target]) {
				t.Errorf("%s may import %s, which does not stand above it; %s", r.path, target, tableHint)
			}
		}
		above[r.path] = true
	}
}
