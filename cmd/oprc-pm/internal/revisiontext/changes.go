package revisiontext

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/model"
)

// changes holds the fields in which two revisions differ, and for each the texts such as "1 → 2". A field's path has no
// positions in lists, so a change of all functions is named once.
type changes map[string][]string

// codeFields are the fields that ImageChanges describes.
var codeFields = []string{"functions.provision_config.container_image", "functions.provision_config.wasm_module_url"}

// Cause sums up what a revision has changed: its images, and the names of the other fields.
func Cause(before, after model.Revision) (string, error) {
	const enough = 3
	changed, err := changesOf(before, after)
	delete(changed, "package_version") // History names the version
	names := append(imageChanges(before, after), slices.Sorted(maps.Keys(changed))...)
	cause := strings.Join(names[:min(len(names), enough)], ", ")
	if len(names) > enough {
		cause += fmt.Sprintf(" and %d more", len(names)-enough)
	}
	return cause, err
}

// OfRollback returns a line for each change that a rollback from one revision to another makes.
func OfRollback(from, to model.Revision) ([]string, error) {
	// A rollback keeps these fields.
	to.Deployment.Rollout, to.Deployment.Failover, to.Deployment.Backup = from.Deployment.Rollout, from.Deployment.Failover, from.Deployment.Backup
	changed, err := changesOf(from, to)
	lines := imageChanges(from, to)
	for _, path := range slices.Sorted(maps.Keys(changed)) {
		lines = append(lines, path+": "+strings.Join(changed[path], ", "))
	}
	return lines, err
}

// changesOf returns the changes of all fields but codeFields.
func changesOf(before, after model.Revision) (changes, error) {
	withClass := before.Class != nil && after.Class != nil // old revisions were stored without their class
	old, err := fieldsOf(before, withClass)
	if err != nil {
		return nil, err
	}
	next, err := fieldsOf(after, withClass)
	changed := changes{}
	changed.compare("", old, next)
	maps.DeleteFunc(changed, func(path string, _ []string) bool { return slices.Contains(codeFields, path) })
	return changed, err
}

// fieldsOf returns a revision's document as decoded JSON.
func fieldsOf(r model.Revision, withClass bool) (fields map[string]any, _ error) {
	members, err := model.EncodeDeployment(r.Deployment)
	if err == nil && withClass {
		var class []byte
		class, err = json.Marshal(r.Class)
		members = fmt.Appendf(members, `,"class":%s`, class)
	}
	if err == nil {
		err = json.Unmarshal([]byte("{"+string(members)+"}"), &fields)
	}
	if err != nil {
		return nil, fmt.Errorf("read revision %d: %w", r.Revision, err)
	}
	return fields, nil
}

// compare adds the paths at which two JSON values differ.
func (c changes) compare(path string, a, b any) {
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
			c.compare(strings.TrimPrefix(path+"."+name, "."), objectA[name], objectB[name])
		}
	case len(listA) > 0 && len(listA) == len(listB):
		for i := range listA {
			c.compare(path, listA[i], listB[i])
		}
	default:
		if text := valueText(a) + arrow + valueText(b); !slices.Contains(c[path], text) {
			c[path] = append(c[path], text)
		}
	}
}

func valueText(value any) string {
	const widest = 60
	if value == nil {
		return "(not set)"
	}
	text, _ := json.Marshal(value) // it was decoded from JSON
	return cli.Shorten(string(text), widest)
}
