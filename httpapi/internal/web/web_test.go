package web

import (
	"go/ast"
	"go/parser"
	"go/token"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// TestStatusTableIsTotal reads the codes from the source of model, so that a new
// one cannot be forgotten here.
func TestStatusTableIsTotal(t *testing.T) {
	t.Parallel()
	codes := modelCodes(t)
	if len(codes) < 13 {
		t.Fatalf("found only %v", codes)
	}
	for _, code := range codes {
		s, ok := statusOf[code]
		if !ok {
			t.Errorf("code %q has no status", code)
		}
		if s < 400 || s > 599 {
			t.Errorf("code %q has status %d", code, s)
		}
	}
	want := map[model.Code]int{
		"invalid": 400, "unauthenticated": 401, "forbidden": 403, "not_found": 404, "conflict": 409,
		"failed_precondition": 412, "too_large": 413, "throttled": 429, "not_leader": 503, "unavailable": 503,
		"gone": 410, "unknown_outcome": 504, "disk_full": 507, "internal": 500,
		"cluster_failed": 502, "cluster_unavailable": 503, "cluster_timeout": 504,
		"method_not_allowed": 405, "unsupported_media_type": 415, "request_timeout": 408, "header_too_large": 431, "not_implemented": 501,
	}
	if diff := cmp.Diff(want, statusOf); diff != "" {
		t.Errorf("status table (-want +got):\n%s", diff)
	}
	if got := HTTPStatus("never heard of"); got != 500 {
		t.Errorf("status of an unknown code %d, want 500", got)
	}
}

func TestRequestIDOfKey(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("k", maxKeyBytes)
	ids := map[string]string{
		"plain":      CommandID("abc", ""),
		"part":       CommandID("abc", "deployment d"),
		"other part": CommandID("abc", "deployment e"),
		"long":       CommandID(long, ""),
		"longer":     CommandID(long[1:]+"x", ""),
	}
	if got := CommandID("", "x"); got != "" {
		t.Errorf("id without a key %q, want none", got)
	}
	if got, want := ids["plain"], "k:abc"; got != want {
		t.Errorf("id %q, want %q: it must never change between releases", got, want)
	}
	seen := map[string]string{}
	for name, id := range ids {
		if len(id) == 0 || len(id) > storage.MaxRequestID {
			t.Errorf("%s: id has %d bytes", name, len(id))
		}
		if other, ok := seen[id]; ok {
			t.Errorf("%s and %s have the same id", name, other)
		}
		seen[id] = name
	}
}

func TestCursorRoundTrip(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"a", "shop.Cart", strings.Repeat("n", 253)} {
		got, ok := decodeCursor(encodeCursor(name))
		if !ok || got != name {
			t.Errorf("cursor of %q decodes to %q, %v", name, got, ok)
		}
	}
}

func modelCodes(t *testing.T) []model.Code {
	t.Helper()
	var codes []model.Code
	for _, name := range []string{"error.go", "records.go"} {
		file, err := parser.ParseFile(token.NewFileSet(), "../../../model/"+name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		codes = append(codes, codesOf(t, file)...)
	}
	return codes
}

func codesOf(t *testing.T, file *ast.File) []model.Code {
	t.Helper()
	var codes []model.Code
	ast.Inspect(file, func(n ast.Node) bool {
		spec, ok := n.(*ast.ValueSpec)
		if !ok {
			return true
		}
		if kind, ok := spec.Type.(*ast.Ident); !ok || kind.Name != "Code" {
			return true
		}
		for _, value := range spec.Values {
			text, err := strconv.Unquote(value.(*ast.BasicLit).Value)
			if err != nil {
				t.Fatal(err)
			}
			codes = append(codes, model.Code(text))
		}
		return true
	})
	return codes
}
