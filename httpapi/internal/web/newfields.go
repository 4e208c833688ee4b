package web

import (
	"bytes"
	"cmp"
	"encoding/json"
	"reflect"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

var overridesMark = []byte(`"env_overrides":{`)

// newField is a field that has a "since" tag.
type newField struct {
	name, since string
	// mark is the field's encoded beginning. Quotes are escaped inside JSON strings, so a mark
	// never matches there.
	mark []byte
}

var newFields = newFieldsOf(reflect.TypeFor[model.Package](), nil)

// newestFields is the last release that has added a field. A longer name is a later release: 0.10 follows 0.9.
var newestFields = slices.MaxFunc(newFields, func(a, b newField) int {
	return cmp.Or(cmp.Compare(len(a.since), len(b.since)), cmp.Compare(a.since, b.since))
}).since

// newFieldsOf appends the new fields of a type and its nested types, each name once.
func newFieldsOf(t reflect.Type, found []newField) []newField {
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map:
		found = newFieldsOf(t.Elem(), found)
	case reflect.Struct:
		for f := range t.Fields() {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			since := f.Tag.Get("since")
			if since != "" && !slices.ContainsFunc(found, func(n newField) bool { return n.name == name }) {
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
					mark = string(storage.GroupMark)
				}
				found = append(found, newField{name, since, []byte(mark)})
			}
			if name != "" {
				found = newFieldsOf(f.Type, found)
			}
		}
	default:
	}
	return found
}

// CheckNewFields refuses a document while some node would ignore one of its fields when planning.
// Otherwise the units would be replaced whenever that node became the leader.
func (n *Node) CheckNewFields(cmd storage.Command) error {
	var document []byte
	switch c := cmd.(type) {
	case storage.Together:
		for _, one := range c.Commands {
			if err := n.CheckNewFields(one); err != nil {
				return err
			}
		}
	case storage.PutCluster:
		return n.checkWindow(c.Document)
	case storage.PutAccess:
		return n.checkRoles(c.Records)
	case storage.PutPackage:
		document = c.Document
	case storage.PutDeployment:
		document = c.Document
		if n.Understood != nil && bytes.Contains(document, overridesMark) {
			if err := n.Understood(storage.RecordRuntimeStates{}); err != nil {
				return err
			}
		}
	}
	if document == nil || n.KnowFields == nil || n.KnowFields(newestFields) == nil { // a release knows the fields of all earlier ones
		return nil
	}
	for _, f := range newFields {
		// Search without the leading quote first: quotes are frequent, so that is faster, and
		// usually no second search is needed.
		if !bytes.Contains(document, f.mark[1:]) || !bytes.Contains(document, f.mark) {
			continue
		}
		if err := n.KnowFields(f.since); err != nil {
			return model.Errorf(model.CodeOf(err), "%s: %v", f.name, err)
		}
	}
	return nil
}

// checkRoles refuses a grant of the role publisher while some node would give it no rights.
func (n *Node) checkRoles(records []storage.AccessRecord) error {
	for _, record := range records {
		if g, _ := model.ParseGrant(record.Document); g.Role != model.RolePublisher || n.KnowFields == nil { // other records have no role
			continue
		}
		if err := n.KnowFields("0.13"); err != nil {
			return model.Errorf(model.CodeOf(err), "the role publisher: %v", err)
		}
	}
	return nil
}

// checkWindow refuses a cluster with a window while some node would ignore that.
func (n *Node) checkWindow(document []byte) error {
	var c model.Cluster
	if err := json.Unmarshal(slices.Concat([]byte("{"), document, []byte("}")), &c); err != nil || c.Window == "" || n.KnowFields == nil {
		return err
	}
	if err := n.KnowFields("0.10"); err != nil {
		return model.Errorf(model.CodeOf(err), "window: %v", err)
	}
	return nil
}
