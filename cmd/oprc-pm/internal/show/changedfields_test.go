package show

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestTheCauseNamesAChangedClass(t *testing.T) {
	t.Parallel()
	revisions := []json.RawMessage{
		[]byte(`{"revision":1}`),
		[]byte(`{"revision":2,"class":{"key":"K","options":{"a":"1"}}}`),
		[]byte(`{"revision":3,"class":{"key":"K","options":{"a":"2"}}}`),
	}
	if err := nameChangedFields(revisions); err != nil {
		t.Fatal(err)
	}
	if strings.Contains(string(revisions[1]), `"cause"`) || !strings.Contains(string(revisions[2]), `"cause":"class.options.a"`) {
		t.Errorf("got %s", revisions)
	}
}
