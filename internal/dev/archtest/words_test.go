package archtest

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// messageExpr matches an expression that holds a message for people.
	messageExpr = regexp.MustCompile(`(\.(Error|Message)\(\)|\.(Message|LastError|Why|Warning|Cause|Shortfall|NoVolume|Waits|Detail)|^(why|message|warning))$`)
	searchFunc  = regexp.MustCompile(`^(strings\.(Contains|HasPrefix|HasSuffix|Cut|CutPrefix|CutSuffix|Index|LastIndex|EqualFold)|\w+\.(MatchString|FindString\w*))$`)
	someWord    = regexp.MustCompile(`[a-zA-Z]{2}`)
)

// checkWords returns the places that compare a message with fixed words, or search it for them.
func checkWords(tr *tree, allowed map[string]string) (findings []string) {
	worded := map[string]bool{}
	for _, f := range tr.files {
		ast.Inspect(f.ast, func(n ast.Node) bool {
			if spec, is := n.(*ast.ValueSpec); is && !f.test && len(spec.Values) == len(spec.Names) {
				for i, value := range spec.Values {
					worded[spec.Names[i].Name] = worded[spec.Names[i].Name] || isSentence(value)
				}
			}
			return true
		})
	}
	hasWords := func(e ast.Expr) (has bool) {
		ast.Inspect(e, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.BasicLit:
				has = has || n.Kind == token.STRING && someWord.MatchString(n.Value)
			case *ast.Ident:
				has = has || worded[n.Name]
			}
			return !has
		})
		return has
	}
	isMessage := func(e ast.Expr) bool { return messageExpr.MatchString(types.ExprString(e)) }
	for _, f := range tr.files {
		if f.test || allowed[f.path] != "" || anyCovers(wordsAnywhere, f.dir()) {
			continue
		}
		ast.Inspect(f.ast, func(n ast.Node) bool {
			decides := false
			switch n := n.(type) {
			case *ast.BinaryExpr:
				decides = (n.Op == token.EQL || n.Op == token.NEQ) && (isMessage(n.X) && hasWords(n.Y) || isMessage(n.Y) && hasWords(n.X) ||
					strings.HasSuffix(types.ExprString(n.X), ".Reason") && isSentence(n.Y))
			case *ast.SwitchStmt:
				decides = n.Tag != nil && isMessage(n.Tag)
			case *ast.CallExpr:
				decides = searchFunc.MatchString(types.ExprString(n.Fun)) &&
					(isMessage(n.Args[0]) && (len(n.Args) == 1 || hasWords(n.Args[1])) || len(n.Args) > 1 && isSentence(n.Args[1]))
			}
			if decides {
				findings = append(findings, fmt.Sprintf("%s: this decides by the words of a message: give the fact a reason (model/reason.go); %s", tr.at(n.Pos()), tableHint))
			}
			return true
		})
	}
	return findings
}

var twoWords = regexp.MustCompile(`[a-z]:? [a-z]`)

// isSentence reports whether an expression is a literal with several words.
func isSentence(e ast.Expr) bool {
	literal, is := e.(*ast.BasicLit)
	return is && literal.Kind == token.STRING && twoWords.MatchString(literal.Value)
}

func TestNothingDecidesByWords(t *testing.T) {
	t.Parallel()
	report(t, checkWords(workingCopy(t), readsWords))
	all := checkWords(workingCopy(t), nil)
	for file := range readsWords {
		if !slices.ContainsFunc(all, func(f string) bool { return strings.HasPrefix(f, file+":") }) {
			t.Errorf("%s reads no words any more: drop it from readsWords", file)
		}
	}
}

// TestWordsCatches proves that the checker sees what it is there to see.
func TestWordsCatches(t *testing.T) {
	t.Parallel()
	for code, want := range map[string]int{
		`_ = u.Message == ""`:                          0,
		`_ = u.Message != before.Message`:              0,
		`_ = u.Reason == "Refused"`:                    0,
		`_ = strings.Contains(u.Message, u.Cluster)`:   0,
		`_ = u.Message == "refused"`:                   1,
		`_ = u.LastError != carried`:                   1,
		`_ = change.Reason == "being removed"`:         1,
		`_ = status.Message() == carried`:              1,
		`switch u.Message {}`:                          1,
		`_ = strings.HasSuffix(err.Error(), "it")`:     1,
		`_ = strings.Contains(text, "is being ended")`: 1,
		`_ = trouble.MatchString(why)`:                 1,
	} {
		source := "package crm\nconst carried = \"others have it\"\nfunc f() {\n" + code + "\n}"
		if got := checkWords(sources(t, map[string]string{"crm/a.go": source}), nil); len(got) != want {
			t.Errorf("%s: got %q, want %d findings", code, got, want)
		}
	}
}

// scriptDecides matches TypeScript that compares a text with several words, or searches a message by a pattern.
var scriptDecides = regexp.MustCompile(`([!=]== |case |\.(includes|startsWith|endsWith|indexOf)\()"[^"]*[a-z] [a-z-]|` +
	`\.(test|exec)\([\w.?]*\b(message|why|last_error)\b|\b(message|why|last_error)\??\.(match\(|(includes|startsWith|endsWith)\(")`)

func TestConsoleDoesNotDecideByWords(t *testing.T) {
	t.Parallel()
	for code, want := range map[string]bool{
		`c.reason === "Refused"`:              false,
		`c.reason !== "being removed"`:        true,
		`error.message.includes("--cluster")`: true,
		`/line (\d+)/.exec(p.message)`:        true,
	} {
		if got := scriptDecides.MatchString(code); got != want {
			t.Errorf("%s: found is %t, want %t", code, got, want)
		}
	}
	files, err := filepath.Glob(filepath.Join(root(t), "httpapi/ui/src/*.ts*"))
	if len(files) == 0 {
		t.Fatalf("found no source of the console: %v", err)
	}
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for i, line := range strings.Split(string(source), "\n") {
			if scriptDecides.MatchString(line) {
				t.Errorf("%s:%d: this decides by the words of a message: give the fact a reason or a member in the API", file, i+1)
			}
		}
	}
}
