package storage

import (
	"bytes"
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// NewField is a field of a document that has a "since" tag.
type NewField struct {
	Name, Since string
	// mark is the field's encoded beginning. Quotes are escaped inside JSON strings, so a mark
	// never matches there.
	mark []byte
}

// IsIn reports whether an encoded document sets the field.
func (f NewField) IsIn(document []byte) bool {
	// Search without the leading quote first: quotes are frequent, so that is faster, and
	// usually no second search is needed.
	return bytes.Contains(document, f.mark[1:]) && bytes.Contains(document, f.mark)
}

// NewFields lists the fields that a node of an earlier release would ignore.
var NewFields = newFieldsOf(reflect.TypeFor[model.Package](), nil)

// NewestFields is the last release that has added a field.
var NewestFields = slices.MaxFunc(NewFields, func(a, b NewField) int { return compareReleases(a.Since, b.Since) }).Since

// compareReleases orders the names of releases: 0.10 follows 0.9, and 1.0 follows both.
func compareReleases(a, b string) int {
	aMajor, aMinor, _ := strings.Cut(a, ".")
	bMajor, bMinor, _ := strings.Cut(b, ".")
	return cmp.Or(cmp.Compare(aMajor, bMajor), cmp.Compare(len(aMinor), len(bMinor)), cmp.Compare(aMinor, bMinor))
}

// newFieldsOf appends the new fields of a type and its nested types, each name once.
func newFieldsOf(t reflect.Type, found []NewField) []NewField {
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map:
		found = newFieldsOf(t.Elem(), found)
	case reflect.Struct:
		for f := range t.Fields() {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			since := f.Tag.Get("since")
			if since != "" && !slices.ContainsFunc(found, func(n NewField) bool { return n.Name == name }) {
				mark := `"` + name + `":`
				switch f.Type { // a variable or a cluster may have the same name, but never such a value
				case reflect.TypeFor[[]string](), reflect.TypeFor[*[]string]():
					mark += `["`
				case reflect.TypeFor[*model.RolloutCheck]():
					mark += `{"method":`
				case reflect.TypeFor[*model.BackupPolicy]():
					mark += `{"interval":`
				case reflect.TypeFor[*model.Class]():
					mark += `{"key":`
				case reflect.TypeFor[model.VolumeSync]():
					mark += `"` + string(model.SyncPeriodic) + `"}`
				case reflect.TypeFor[*model.Quantity](): // functions have limits of the same names
					mark = `"odgm":{` + mark
				case reflect.TypeFor[bool]():
					mark += `true`
				}
				if name == "group" { // a variable may have this name, with any value
					mark = string(GroupMark)
				}
				if t == reflect.TypeFor[model.BackupPolicy]() && name == "enabled" { // telemetry and failover have older fields of this name
					mark = `"backup":{` + mark
				}
				found = append(found, NewField{name, since, []byte(mark)})
			}
			if name != "" {
				found = newFieldsOf(f.Type, found)
			}
		}
	default:
	}
	return found
}
