package rollout

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// A condition with four operators hides a special case. Give its parts names, or find the rule.
func TestNoConditionHasFourOperators(t *testing.T) {
	t.Parallel()
	var count func(ast.Node) int
	count = func(n ast.Node) int {
		switch e := n.(type) {
		case *ast.IfStmt:
			return count(e.Init) + count(e.Cond)
		case *ast.AssignStmt:
			return count(e.Rhs[0])
		case *ast.ParenExpr:
			return count(e.X)
		case *ast.UnaryExpr:
			return count(e.X)
		case *ast.BinaryExpr:
			if e.Op == token.LAND || e.Op == token.LOR {
				return 1 + count(e.X) + count(e.Y)
			}
		}
		return 0
	}
	names, _ := filepath.Glob("*.go") // the pattern is valid
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		places := token.NewFileSet()
		file, err := parser.ParseFile(places, name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for n := range ast.Preorder(file) {
			if count(n) >= 4 {
				t.Errorf("%s: a condition has %d operators", places.Position(n.Pos()), count(n))
			}
		}
	}
}
