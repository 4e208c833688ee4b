package httpapi

import (
	"bytes"
	"reflect"
	"strings"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

var overridesMark = []byte(`"env_overrides":{`)

// newFieldMarks holds the encoded beginning of each field that has a "since" tag. Quotes are
// escaped inside JSON strings, so a mark never matches there.
var newFieldMarks = marksOf(reflect.TypeFor[model.Package](), map[string][]byte{})

// marksOf adds the marks of a type and its nested types, by name.
func marksOf(t reflect.Type, marks map[string][]byte) map[string][]byte {
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map:
		marksOf(t.Elem(), marks)
	case reflect.Struct:
		for f := range t.Fields() {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			if f.Tag.Get("since") != "" {
				marks[name] = []byte(`"` + name + `":`)
			}
			if name != "" {
				marksOf(f.Type, marks)
			}
		}
	default:
	}
	return marks
}

// checkNewFields refuses a document while some node would ignore one of its fields when planning.
// Otherwise the units would be replaced whenever that node became the leader.
func (s *Server) checkNewFields(cmd storage.Command) error {
	var document []byte
	switch c := cmd.(type) {
	case storage.Together:
		for _, one := range c.Commands {
			if err := s.checkNewFields(one); err != nil {
				return err
			}
		}
	case storage.PutPackage:
		document = c.Document
	case storage.PutDeployment:
		document = c.Document
		if s.deps.Understood != nil && bytes.Contains(document, overridesMark) {
			if err := s.deps.Understood(storage.RecordRuntimeStates{}); err != nil {
				return err
			}
		}
	}
	for name, mark := range newFieldMarks {
		// Search without the leading quote first: quotes are frequent, so that is faster, and
		// usually no second search is needed.
		if s.deps.KnowNewFields == nil || !bytes.Contains(document, mark[1:]) || !bytes.Contains(document, mark) {
			continue
		}
		if err := s.deps.KnowNewFields(); err != nil {
			return model.Errorf(model.CodeOf(err), "%s: %v", name, err)
		}
	}
	return nil
}
