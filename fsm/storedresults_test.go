package fsm

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/storage"
)

// The result of a command is stored for retries, and is part of the digest. So if even a word of a refusal changed, the
// replicas of two releases would differ, and so would a replica that replays its log after an upgrade.

// recordedLog is a drawn log, with what the previous release has made of it.
type recordedLog struct {
	Entries []*raft.Log
	Results [][]storage.Result
	Digest  storage.Digest
}

// At release time, OPRC_RELEASE=1 go test -run TestReleasedLog ./fsm records the log anew.
func TestReleasedLog(t *testing.T) {
	t.Parallel()
	const path = "testdata/released_log.json.gz"
	replayed := func(entries []*raft.Log) recordedLog {
		f := openFSM(t, t.TempDir())
		got := recordedLog{Entries: entries, Results: apply(t, f, entries...)}
		if _, err := f.View(func(r storage.Reader) (err error) {
			got.Digest, err = storage.ComputeDigest(r)
			return err
		}); err != nil {
			t.Fatal(err)
		}
		return got
	}
	if os.Getenv("OPRC_RELEASE") != "" {
		var file bytes.Buffer
		packer := gzip.NewWriter(&file)
		err := json.NewEncoder(packer).Encode(replayed(newGenerator(t, 1).log(400)))
		if err := errors.Join(err, packer.Close(), os.WriteFile(path, file.Bytes(), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	unpacker, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	var want recordedLog
	if err := json.NewDecoder(unpacker).Decode(&want); err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(slices.Concat(want.Results...), func(r storage.Result) bool { return r.Code != "" }) {
		t.Error("the log has no refused command")
	}
	if diff := cmp.Diff(want, replayed(want.Entries), cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("this release applies the log differently (-previous +this):\n%s", diff)
	}
}

// A drawn log does not reach every refusal, so their texts are also compared in the source. A new command may add texts.
func TestReleasedRefusals(t *testing.T) {
	t.Parallel()
	const path = "testdata/released_refusals.txt"
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	var texts []string
	for _, name := range slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			texts = append(texts, textsOfRefusal(node)...)
		}
	}
	slices.Sort(texts)
	if os.Getenv("OPRC_RELEASE") != "" {
		if err := os.WriteFile(path, []byte(strings.Join(slices.Compact(texts), "\n")+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	released, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for text := range strings.Lines(string(released)) {
		if !slices.Contains(texts, strings.TrimSpace(text)) {
			t.Errorf("a stored result has lost or changed this text: %s", text)
		}
	}
}

// textsOfRefusal returns the string literals in a call of one of the methods that reject a command.
func textsOfRefusal(node ast.Node) (texts []string) {
	call, isCall := node.(*ast.CallExpr)
	if !isCall {
		return nil
	}
	if method, is := call.Fun.(*ast.SelectorExpr); !is || !strings.HasPrefix(method.Sel.Name, "reject") {
		return nil
	}
	for inner := range ast.Preorder(call) {
		if literal, is := inner.(*ast.BasicLit); is && literal.Kind == token.STRING {
			texts = append(texts, literal.Value)
		}
	}
	return texts
}
