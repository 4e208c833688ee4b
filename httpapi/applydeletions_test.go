package httpapi_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// failingDeletion fails the first attempt to delete the package b.
type failingDeletion struct {
	storage.Store
	hasFailed atomic.Bool
}

func (s *failingDeletion) Apply(ctx context.Context, req storage.Request) (storage.Result, error) {
	if deletion, is := req.Command.(storage.DeletePackage); is && deletion.Name == "b" && s.hasFailed.CompareAndSwap(false, true) {
		return storage.Result{}, model.Errorf(model.CodeUnavailable, "the leader has changed")
	}
	return s.Store.Apply(ctx, req)
}

// Fault: One of several deletions fails, which are committed concurrently.
// Expected: The error names it and all that were stored, and a retry deletes the rest.
func TestOneOfConcurrentDeletionsFails(t *testing.T) {
	t.Parallel()
	a := start(t, options{deps: func(d *httpapi.Deps) { d.Store = &failingDeletion{Store: d.Store} }})
	var deletions []string
	for _, name := range []string{"a", "b", "c"} {
		a.putPackage(name)
		deletions = append(deletions, `{"kind":"package","name":"`+name+`"}`)
	}
	// Only our own program sends batches, so openapi.yaml does not describe their answers, and do would refuse them.
	body := `{"deletions":[` + strings.Join(deletions, ",") + "]}"
	batch := fmt.Sprintf("POST /api/v1/apply HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Type: %s\r\nContent-Length: %d\r\n\r\n%s",
		manifest.BatchContentType, len(body), body)
	stored := func() []string { return names(t, a.must(a.get("/api/v1/packages"), 200).body) }

	const want = "package/b: the leader has changed; stored before: package/a, package/c"
	if got := a.must(a.rawAnswer(batch), 503).body; !strings.Contains(string(got), want) {
		t.Errorf("got %s, want %q", got, want)
	}
	if got := stored(); !slices.Equal(got, []string{"b"}) {
		t.Errorf("got the packages %v, want only b", got)
	}
	a.must(a.rawAnswer(batch), 200)
	if got := stored(); len(got) > 0 {
		t.Errorf("got the packages %v after the retry, want none", got)
	}
}
