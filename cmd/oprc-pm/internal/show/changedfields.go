package show

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// nameChangedFields fills in the cause of each revision that has none: the fields in which it differs
// from the one before. The revisions are those of one deployment, the oldest first.
func nameChangedFields(revisions []json.RawMessage) error {
	const enough = 3
	var before, classBefore any
	var previous uint64
	for i, raw := range revisions {
		revision, err := model.ParseRevision(raw)
		if err != nil {
			return fmt.Errorf("decode revision: %w", err)
		}
		members, err := model.EncodeDeployment(revision.Deployment)
		if err != nil {
			return fmt.Errorf("encode revision %d: %w", revision.Revision, err)
		}
		var now any
		if err := json.Unmarshal([]byte("{"+string(members)+"}"), &now); err != nil {
			return fmt.Errorf("decode revision %d: %w", revision.Revision, err)
		}
		var stored struct {
			Class any `json:"class"`
		}
		if err := json.Unmarshal(raw, &stored); err != nil {
			return fmt.Errorf("decode revision %d: %w", revision.Revision, err)
		}
		if revision.Cause == "" && i > 0 && revision.Revision == previous+1 {
			changed := map[string]bool{}
			compareFields("", before, now, changed)
			if classBefore != nil && stored.Class != nil { // release 0.9 stored none
				compareFields("class", classBefore, stored.Class, changed)
			}
			names := slices.Sorted(maps.Keys(changed))
			if revision.Cause = strings.Join(names[:min(len(names), enough)], ", "); len(names) > enough {
				revision.Cause += fmt.Sprintf(" and %d more", len(names)-enough)
			}
			if revisions[i], err = json.Marshal(revision); err != nil {
				return fmt.Errorf("encode revision %d: %w", revision.Revision, err)
			}
		}
		before, classBefore, previous = now, stored.Class, revision.Revision
	}
	return nil
}

// compareFields adds the paths at which two JSON values differ. A path has no positions in lists, so
// a change of all functions is named once.
func compareFields(path string, a, b any, changed map[string]bool) {
	objectA, isA := a.(map[string]any)
	objectB, isB := b.(map[string]any)
	listA, _ := a.([]any)
	listB, _ := b.([]any)
	switch {
	case reflect.DeepEqual(a, b):
	case isA || isB:
		both := map[string]any{}
		maps.Copy(both, objectA)
		maps.Copy(both, objectB)
		for name := range both {
			compareFields(strings.TrimPrefix(path+"."+name, "."), objectA[name], objectB[name], changed)
		}
	case len(listA) > 0 && len(listA) == len(listB):
		for i := range listA {
			compareFields(path, listA[i], listB[i], changed)
		}
	default:
		changed[path] = true
	}
}
