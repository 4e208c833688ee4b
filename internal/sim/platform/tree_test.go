package platform

import (
	"encoding/json"
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func parse(t *testing.T, text string) tree {
	t.Helper()
	var decoded tree
	if err := json.Unmarshal([]byte(text), &decoded); err != nil {
		t.Fatal(err)
	}
	return unlist("", decoded, true).(tree)
}

// TestApply: each manager owns the fields that it sets, and no others.
func TestApply(t *testing.T) {
	const crm = `{"spec":{"replicas":1,"containers":[{"name":"f","image":"v1","env":[{"name":"A","value":"1"}]}]}}`
	body, o := tree{}, owners{}
	for _, tt := range []struct {
		name, manager, config string
		force                 bool
		want                  string
	}{
		{"the first", "crm", crm, false, crm},
		{"a field of another manager", "keep", `{"spec":{"paused":true,"containers":[{"name":"f","probe":{"port":80}}]}}`, false,
			`{"spec":{"replicas":1,"paused":true,"containers":[{"name":"f","image":"v1","env":[{"name":"A","value":"1"}],"probe":{"port":80}}]}}`},
		{"what is left out goes", "crm", `{"spec":{"replicas":2,"containers":[{"name":"f","image":"v2"}]}}`, false,
			`{"spec":{"replicas":2,"paused":true,"containers":[{"name":"f","image":"v2","probe":{"port":80}}]}}`},
		{"taken by force", "keep", `{"spec":{"replicas":3}}`, true,
			`{"spec":{"replicas":3,"containers":[{"name":"f","image":"v2"}]}}`},
		{"left by the one who took it", "keep", `{"spec":{}}`, false,
			`{"spec":{"containers":[{"name":"f","image":"v2"}]}}`},
	} {
		if err := o.apply(body, tt.manager, parse(t, tt.config), tt.force); err != nil {
			t.Fatalf("%s: %v", tt.name, err)
		}
		if diff := cmp.Diff(parse(t, tt.want), body); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
	err := o.apply(body, "keep", parse(t, `{"spec":{"containers":[{"name":"f","image":"v3"}]}}`), false)
	if refused := (*Refusal)(nil); !errors.As(err, &refused) || refused.Reason != FieldManagerConflict {
		t.Errorf("a field of somebody else: got %v, want a conflict", err)
	}
}

// TestMergePatch: null removes, and lists are replaced as a whole.
func TestMergePatch(t *testing.T) {
	body := parse(t, `{"a":{"b":1,"c":2},"containers":[{"name":"f","image":"v1"}]}`)
	mergePatch(body, parse(t, `{"a":{"b":null,"d":{"e":3}},"containers":[{"name":"f","probe":1}]}`))
	if diff := cmp.Diff(parse(t, `{"a":{"c":2,"d":{"e":3}},"containers":[{"name":"f","probe":1}]}`), body); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
