package config

import (
	"encoding"
	"fmt"
	"reflect"
	"strings"
)

// A setting is a field with a key, or a section of such fields.
type setting struct {
	// key is the full key, such as server.max_conns.
	key   string
	tag   reflect.StructTag
	value reflect.Value
}

// members returns the direct children of a section, including the fields of embedded structs.
func members(section reflect.Value, path string) []setting {
	var found []setting
	for field, value := range section.Fields() {
		key, _, _ := strings.Cut(field.Tag.Get("yaml"), ",")
		switch {
		case field.Anonymous:
			found = append(found, members(value, path)...)
		case key != "" && key != "-":
			found = append(found, setting{join(path, key), field.Tag, value})
		}
	}
	return found
}

// settingsOf returns all individual settings in a section, recursively.
func settingsOf(section reflect.Value, path string) []setting {
	var found []setting
	for _, s := range members(section, path) {
		if s.value.Kind() == reflect.Struct {
			found = append(found, settingsOf(s.value, s.key)...)
		} else {
			found = append(found, s)
		}
	}
	return found
}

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
