package archtest

import (
	"go/ast"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// documents reads every Markdown file of the tree, by its path from the top.
func documents(t *testing.T) map[string]string {
	t.Helper()
	top := os.DirFS(root(t))
	docs := map[string]string{}
	err := fs.WalkDir(top, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != "." && ignoredDir(name):
			return fs.SkipDir
		case d.IsDir() || path.Ext(name) != ".md":
			return nil
		}
		text, err := fs.ReadFile(top, name)
		docs[name] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"README.md", "docs/architecture.md"} {
		if docs[name] == "" {
			t.Errorf("%s is missing", name)
		}
	}
	return docs
}

// document returns one document of docs.
func document(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root(t), "docs", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

var linkPattern = regexp.MustCompile(`\]\(([^)\s]+)\)`)

// TestDocumentLinks follows every relative link of the documents, to the file
// and, inside Markdown, to the heading.
func TestDocumentLinks(t *testing.T) {
	t.Parallel()
	top := root(t)
	for name, text := range documents(t) {
		for _, m := range linkPattern.FindAllStringSubmatch(text, -1) {
			if strings.Contains(m[1], "://") {
				continue
			}
			file, anchor, _ := strings.Cut(m[1], "#")
			target := name
			if file != "" {
				target = path.Join(path.Dir(name), file)
			}
			if _, err := os.Stat(filepath.Join(top, target)); err != nil {
				t.Errorf("%s links to %s, which does not exist", name, m[1])
				continue
			}
			if anchor == "" || path.Ext(target) != ".md" {
				continue
			}
			linked, err := os.ReadFile(filepath.Join(top, target))
			if err != nil {
				t.Fatal(err)
			}
			if !slices.Contains(anchors(string(linked)), anchor) {
				t.Errorf("%s links to %s, but %s has no such heading", name, m[1], target)
			}
		}
	}
}

var pagePattern = regexp.MustCompile(`(?:see ([A-Z][\w ,]+) in )?(docs/[a-z]+\.md)`)

// TestMessagesNamePagesThatExist looks up each page and heading that a text of the program names.
func TestMessagesNamePagesThatExist(t *testing.T) {
	t.Parallel()
	tr, docs := workingCopy(t), documents(t)
	for _, f := range tr.files {
		ast.Inspect(f.ast, func(n ast.Node) bool {
			if lit, is := n.(*ast.BasicLit); is && !f.test {
				for _, m := range pagePattern.FindAllStringSubmatch(lit.Value, -1) {
					if !strings.Contains(docs[m[2]], "# "+m[1]) {
						t.Errorf("%s: the manual has nothing for %q", tr.at(lit.Pos()), m[0])
					}
				}
			}
			return true
		})
	}
}

var sourcePathPattern = regexp.MustCompile("`([\\w.*-]+(?:/[\\w.*-]+)+\\.go)`")

// TestDocumentsNameFilesThatExist looks up every source file that a document names with
// its folder, from the top or from beside the document; * stands for any letters.
func TestDocumentsNameFilesThatExist(t *testing.T) {
	t.Parallel()
	top := root(t)
	for name, text := range documents(t) {
		for _, m := range sourcePathPattern.FindAllStringSubmatch(text, -1) {
			found := false
			for _, from := range []string{top, filepath.Join(top, path.Dir(name))} {
				files, err := filepath.Glob(filepath.Join(from, filepath.FromSlash(m[1])))
				found = found || err == nil && len(files) > 0
			}
			if !found {
				t.Errorf("%s names the file %s, which does not exist", name, m[1])
			}
		}
	}
}

var (
	headingPattern = regexp.MustCompile(`(?m)^#+ +(.*)$`)
	anchorDropped  = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

// anchors are the fragment names of a document's headings.
func anchors(text string) []string {
	var all []string
	for _, m := range headingPattern.FindAllStringSubmatch(text, -1) {
		name := anchorDropped.ReplaceAllString(strings.ToLower(m[1]), "")
		all = append(all, strings.ReplaceAll(name, " ", "-"))
	}
	return all
}

var (
	metricPattern    = regexp.MustCompile(`\boprc_[a-zA-Z0-9_]*(::)?`)
	metricRowPattern = regexp.MustCompile("(?m)^\\| `(oprc_[a-z0-9_]+)")
)

// metricNames returns the metric names in the string literals of production
// code, each with the place of its first use.
func metricNames(tr *tree) map[string]string {
	found := map[string]string{}
	for _, f := range tr.files {
		if f.test || f.dir() == "internal/dev/archtest" || f.dir() == "internal/observe/telemetry" {
			continue
		}
		ast.Inspect(f.ast, func(n ast.Node) bool {
			lit, ok := n.(*ast.BasicLit)
			if !ok || lit.Kind != token.STRING {
				return true
			}
			text, err := strconv.Unquote(lit.Value)
			if err != nil {
				return true
			}
			for _, name := range metricPattern.FindAllString(text, -1) {
				// No metrics: a Rust module of the platform, and the member that begins an export of objects.
				if found[name] == "" && !strings.HasSuffix(name, "::") && name != "oprc_pm_export" {
					found[name] = tr.at(lit.Pos())
				}
			}
			return true
		})
	}
	return found
}

// TestMetricsAreDocumented compares the metric names in the source with
// docs/metrics.md, both ways. Names must be whole literals, so that they can be
// found by searching for them.
func TestMetricsAreDocumented(t *testing.T) {
	t.Parallel()
	documented := map[string]bool{}
	for _, m := range metricRowPattern.FindAllStringSubmatch(document(t, "metrics.md"), -1) {
		if documented[m[1]] {
			t.Errorf("docs/metrics.md has two rows for %s", m[1])
		}
		documented[m[1]] = true
	}
	used := metricNames(workingCopy(t))
	for _, name := range sortedKeys(used) {
		if strings.HasSuffix(name, "_") {
			t.Errorf("%s: metric name beginning with %s is built from pieces; write it as one literal", used[name], name)
		} else if !documented[name] {
			t.Errorf("%s: metric %s has no row in docs/metrics.md", used[name], name)
		}
	}
	for _, name := range sortedKeys(documented) {
		if used[name] == "" {
			t.Errorf("docs/metrics.md describes %s, which the program does not have", name)
		}
	}
}

func TestMetricNames(t *testing.T) {
	t.Parallel()
	tr := sources(t, map[string]string{
		"crm/a.go":      "package crm\nvar a = `oprc_crm_calls_total{cluster=\"x\"}`\nvar b = \"oprc_\" + part\nvar target = \"oprc_odgm::shard\"\n",
		"crm/a_test.go": "package crm\nvar c = \"oprc_test_only_total\"\n",
	})
	got := sortedKeys(metricNames(tr))
	if want := []string{"oprc_", "oprc_crm_calls_total"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
