package model

import (
	"cmp"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/oprc/oprc-pm/model/internal/decode"
)

// dashes are the characters that users and autocorrection write for the "-" of a list.
const dashes = "-\u2010\u2011\u2012\u2013\u2014\u2015\u2212\u2022*"

// misspelling explains how an unknown name differs from a field that it looks like, or returns "".
// Ignoring such a name would lose its value, and often the list that it was meant to start.
func misspelling(name string, byName map[string]int) string {
	item := strings.TrimLeft(name, dashes)
	if item != name {
		if _, known := knownNames()[strconv.Quote(strings.TrimSpace(item))]; known {
			return `an item of a list begins with "-" and a space`
		}
	}
	if field, _, found := strings.Cut(name, ":"); found {
		if _, known := byName[field]; known {
			return fmt.Sprintf(`neither a space nor the end of the line comes after "%s:"`, field)
		}
	}
	at := strings.IndexFunc(name, func(c rune) bool { return c >= utf8.RuneSelf })
	if at < 0 {
		return ""
	}
	bare := strings.TrimLeft(strings.Map(func(c rune) rune {
		if decode.OddSpace(c) != "" || strings.ContainsRune(decode.TypographicQuotes, c) {
			return -1
		}
		return c
	}, name), dashes+" ")
	if _, known := byName[bare]; !known {
		return ""
	}
	if space := decode.OddSpaceIn(name); space != "" {
		return "it has " + space
	}
	return "it has typographic quotes"
}

// requiredText begins the message about a missing member.
const requiredText = "is required"

// misspeltHint returns a suffix for the message about a missing or invalid field: an unknown field of the
// same object that is probably a typo for it, or "".
func (b *binding) misspeltHint(required string) string {
	at := strings.LastIndexByte(required, '.') + 1
	for _, path := range b.unknown {
		name, inside := strings.CutPrefix(path, required[:at])
		if hint := Suggestion(name, []string{required[at:]}); inside && hint != "" && hint == fieldHint(b.document, path) {
			return "; " + name + " is there" + hint
		}
	}
	return ""
}

// FieldHint returns a suffix for the message about an unknown field of a T: the field that was
// probably meant, or "". path is as the decoder of T returns it.
func FieldHint[T any](path string) string { return fieldHint(reflect.TypeFor[T](), path) }

func fieldHint(t reflect.Type, path string) string {
	for path != "" && t != nil {
		if t.Kind() == reflect.Pointer {
			t = t.Elem()
			continue
		}
		var part step
		part, path = cutStep(path)
		switch {
		case t.Kind() == reflect.Slice && part.isIndex, t.Kind() == reflect.Map && !part.isIndex:
			t = t.Elem()
			continue
		case t.Kind() != reflect.Struct || part.isIndex:
			return ""
		}
		var names []string
		inner := t
		for _, f := range fieldsOf(t) {
			switch {
			case f.ignored:
			case f.name == part.name, f.alias != "" && f.alias == part.name:
				inner = t.Field(f.index).Type
			case f.alias != "":
				names = append(names, f.name, f.alias)
			default:
				names = append(names, f.name)
			}
		}
		if inner == t {
			return cmp.Or(habitHint(t, part.name), Suggestion(part.name, names), indentHint(t, part.name))
		}
		t = inner
	}
	return ""
}

// indentHint is for a field that belongs one level deeper.
func indentHint(t reflect.Type, name string) string {
	for _, f := range fieldsOf(t) {
		inner := t.Field(f.index).Type
		if inner.Kind() == reflect.Pointer {
			inner = inner.Elem()
		}
		if f.ignored || inner.Kind() != reflect.Struct {
			continue
		}
		for _, child := range reflect.VisibleFields(inner) {
			if member, _, _ := strings.Cut(child.Tag.Get("json"), ","); member != "" && member == name {
				return ", did you mean it indented below " + f.name + "?"
			}
		}
	}
	return ""
}

// habitHint is for the fields of a Kubernetes container, written into a function.
func habitHint(t reflect.Type, name string) string {
	if t != reflect.TypeFor[Function]() && t != reflect.TypeFor[FunctionDeploymentSpec]() {
		return ""
	}
	switch name {
	case "image":
		return ", did you mean provision_config.container_image?"
	case "env":
		return ", did you mean config?"
	}
	return ""
}

// knownNames maps the quoted name of every field of every document to the unquoted name.
var knownNames = sync.OnceValue(func() map[string]string {
	names := make(map[string]string)
	for _, t := range documentTypes {
		collectNames(t, names)
	}
	return names
})

var documentTypes = []reflect.Type{
	reflect.TypeFor[Package](), reflect.TypeFor[Deployment](), reflect.TypeFor[RuntimeState](),
	reflect.TypeFor[Cluster](),
}

func collectNames(t reflect.Type, names map[string]string) {
	if t == timeType {
		return
	}
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map:
		collectNames(t.Elem(), names)
	case reflect.Struct:
		for i := range t.NumField() {
			if name := memberOf(t.Field(i)); name != "" {
				names[strconv.Quote(name)] = name
			}
			collectNames(t.Field(i).Type, names)
		}
	}
}
