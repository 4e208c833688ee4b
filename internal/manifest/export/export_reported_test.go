package export

import (
	"testing"

	"github.com/oprc/oprc-pm/storage"
)

// TestReportedStatesAreNotExported: whoever imported them would own them, and they would
// never change again.
func TestReportedStatesAreNotExported(t *testing.T) {
	t.Parallel()
	const stamp = `{"resource_version":1,"generation":1,"created_at":"2026-01-02T03:04:05Z","updated_at":"2026-01-02T03:04:05Z",`
	for document, want := range map[string]bool{
		stamp + "\n" + `"key":"u","status":"on"}`:                    true,
		stamp + `"cluster":"a",` + "\n" + `"key":"u","status":"on"}`: false,
	} {
		if _, keep, err := parseUserDocument(storage.KindRuntimeState, []byte(document)); keep != want || err != nil {
			t.Errorf("%s: kept %t, %v, want %t", document, keep, err, want)
		}
	}
}
