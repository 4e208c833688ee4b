package plans

import (
	"net/http"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

// Fault: The node runs release 0.14, which does not know the content type of a batch.
// Expected: The error says so, and is one that GitOps retries.
func TestAnOlderNodeTakesNoBatch(t *testing.T) {
	t.Parallel()
	c := serve(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnsupportedMediaType) })
	_, err := Apply(t.Context(), c, manifest.Batch{}, ApplyOptions{})
	if model.CodeOf(err) != model.CodeUnavailable || !strings.Contains(err.Error(), "runs a release before 1.0") {
		t.Errorf("got %v, want an unavailable node of an older release", err)
	}
}
