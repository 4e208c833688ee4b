package config

import (
	"encoding"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// A setting is a field of the configuration that has a YAML key: a single value, or a section that contains more
// settings.
type setting struct {
	// key is the full key, such as server.max_conns.
	key   string
	tag   reflect.StructTag
	value reflect.Value
}

// keyedFields returns the fields of a section that have a YAML key, with that key in place of their Name. It includes
// the fields of embedded structs. If deep is set, an inner section is replaced by its own fields.
func keyedFields(section reflect.Type, deep bool) (found []reflect.StructField) {
	for field := range section.Fields() {
		field.Name, _, _ = strings.Cut(field.Tag.Get("yaml"), ",")
		switch keyed := field.Name != "" && field.Name != "-"; {
		case field.Anonymous, keyed && deep && field.Type.Kind() == reflect.Struct:
			for _, inner := range keyedFields(field.Type, deep) {
				inner.Name, inner.Index = join(field.Name, inner.Name), slices.Concat(field.Index, inner.Index)
				found = append(found, inner)
			}
		case keyed:
			found = append(found, field)
		}
	}
	return found
}

// settingsAt returns a setting for each of the given fields of a section. fields must come from keyedFields, and path
// is the section's key.
func settingsAt(section reflect.Value, path string, fields []reflect.StructField) []setting {
	found := make([]setting, len(fields))
	for i := range fields {
		found[i] = setting{join(path, fields[i].Name), fields[i].Tag, section.FieldByIndex(fields[i].Index)}
	}
	return found
}

// members returns the direct children of a section.
func members(section reflect.Value, path string) []setting {
	return settingsAt(section, path, keyedFields(section.Type(), false))
}

// settingsOf returns all individual settings in a section, recursively.
func settingsOf(section reflect.Value, path string) []setting {
	if section.Type() == reflect.TypeFor[Config]() {
		return settingsAt(section, path, configFields())
	}
	return settingsAt(section, path, keyedFields(section.Type(), true))
}

// configFields returns the keyedFields of Config. They are computed only once, because every command needs them several
// times.
var configFields = sync.OnceValue(func() []reflect.StructField { return keyedFields(reflect.TypeFor[Config](), true) })

// named reports whether the setting is a map of sections with user-chosen names.
func (s setting) named() bool {
	return s.value.Kind() == reflect.Map && s.value.Type().Elem().Kind() == reflect.Struct
}

// settings returns all settings of a node. The map of clusters counts as one setting.
func (c *Config) settings() []setting { return settingsOf(reflect.ValueOf(c).Elem(), "") }

func join(path, key string) string {
	if path == "" {
		return key
	}
	return path + "." + key
}

// spellings returns the keys that refer to the setting within its section, its own key first.
func (s setting) spellings() []string {
	own := s.key[strings.LastIndexByte(s.key, '.')+1:]
	return append([]string{own}, splitList(s.tag.Get("also"))...)
}

// set reads the setting from text.
func (s setting) set(text string) error {
	if custom, ok := s.value.Addr().Interface().(encoding.TextUnmarshaler); ok {
		return custom.UnmarshalText([]byte(text))
	}
	if s.value.Kind() == reflect.String {
		for _, word := range s.alternatives() {
			// Helm, Ansible and other YAML 1.1 parsers turn "off" into false.
			if strings.EqualFold(word, text) || word == "off" && strings.EqualFold(text, "false") {
				text = word
			}
		}
	}
	return parse(s.value, text, s.tag.Get("unit"))
}

// setDefaults sets every field that has a default. It panics if a default cannot be parsed, which
// any start and any test would reveal.
func setDefaults(section reflect.Value) {
	for _, s := range settingsOf(section, "") {
		text, given := s.tag.Lookup("default")
		if !given {
			continue
		}
		if err := s.set(text); err != nil {
			panic(fmt.Sprintf("the default of %s: %v", s.key, err))
		}
	}
}
