package fsm

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// termsDocuments are stored documents with something to stumble over.
func termsDocuments(t testing.TB) [][]byte {
	text := `a "quoted" \ line` + "\n, [in] {braces} and \\\""
	documents := [][]byte{
		[]byte(`{"name":"a","metadata":{"tags":["b","a","b"]},"dependencies":[],"classes":[]}`),
		[]byte(`{"name":"a","metadata":{"Tags":["b"]},"dependencies":["x","c"]}`),
		[]byte(`{"name":"a","metadata":{},"dependencies":["\u0061"]}`),
		[]byte(`{"name":"a","metadata":{"author":null,"tags":["ä"]},"other":[1,{"tags":["no"]}],"dependencies":["d"]}`),
		[]byte(`{"name":"a","metadata":{"tags":null},"dependencies":null}`),
		[]byte(`{"name":"a\"","metadata":{"x":"\\","tags":["t"]},"functions":[],"dependencies":["late"]}`),
		[]byte(`{}`), []byte(`{"name":`), []byte(`{"a":}`), []byte(`[]`), []byte(`{"dependencies":["a"`), []byte(`{"a":1}x`),
	}
	for _, p := range []model.Package{
		{Name: "plain", Metadata: model.PackageMetadata{Tags: []string{"z", "b"}}, Dependencies: []string{"other", "another"}, Classes: []model.Class{{Key: "main"}}},
		{Name: "words", Metadata: model.PackageMetadata{Description: &text, Author: &text, Tags: []string{text}}},
		{Name: "bare"},
	} {
		p.SetDefaults()
		user, err := model.EncodePackage(p)
		if err != nil {
			t.Fatal(err)
		}
		stamp := storage.Stamp{ResourceVersion: 7, Generation: 2, CreatedAt: noon, UpdatedAt: noon.Add(time.Nanosecond)}
		documents = append(documents, storage.BuildDocument(stamp, nil, user))
	}
	return documents
}

// TestQuickTerms: the fast path finds the same terms as decoding, and it handles common documents.
func TestQuickTerms(t *testing.T) {
	t.Parallel()
	for _, document := range termsDocuments(t) {
		checkQuickTerms(t, document)
	}
	documents := termsDocuments(t)
	if _, ok := quickTerms(documents[len(documents)-3]); !ok {
		t.Error("a common document was left to the decoder")
	}
}

func FuzzQuickTerms(f *testing.F) {
	for _, document := range termsDocuments(f) {
		f.Add(document)
	}
	f.Fuzz(func(t *testing.T, document []byte) { checkQuickTerms(t, document) })
}

func checkQuickTerms(t *testing.T, document []byte) {
	t.Helper()
	quick, ok := quickTerms(document)
	if !ok {
		return
	}
	want, err := decodeTerms(document)
	if err != nil {
		return // only intact documents are stored, so nothing is promised for others
	}
	if diff := cmp.Diff(want, quick, cmp.AllowUnexported(indexTerms{}), cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("%s: terms (-decoded +quick):\n%s", document, diff)
	}
}
