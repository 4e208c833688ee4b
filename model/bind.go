package model

import (
	"cmp"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/model/internal/decode"
)

// binding holds the state of one run of the binder, which copies a tree of nodes into Go values and
// collects all mismatches.
type binding struct {
	problems
	// unknown holds the paths of members that match no field.
	unknown []string
	// document is the type that the tree is bound to.
	document reflect.Type
}

// bindFunc copies a node into a settable value, or reports why it cannot.
type bindFunc func(b *binding, n *decode.Node, v reflect.Value)

// enum is a string type that allows only certain values.
type enum interface{ allowed() []string }

// caselessEnum is an enum whose values may be written in any case in input.
type caselessEnum interface{ anyCase() }

var (
	timeType     = reflect.TypeFor[time.Time]()
	durationType = reflect.TypeFor[Duration]()
	shareType    = reflect.TypeFor[Share]()
	enumType     = reflect.TypeFor[enum]()
	textMapType  = reflect.TypeFor[map[string]string]()
	systemFields = map[reflect.Type]bool{
		reflect.TypeFor[Meta]():               true,
		reflect.TypeFor[DeploymentObserved](): true,
		reflect.TypeFor[RuntimeObserved]():    true,
	}
	// platformFields are members that the platform's tools write and that have no meaning here.
	platformFields = map[reflect.Type][]string{
		// The function doesn't change its object. It still needs one, unlike a stateless function.
		reflect.TypeFor[FunctionBinding](): {"immutable"},
	}
)

// bindFuncs caches a bindFunc per reflect.Type, because building one costs far more than running
// it.
var bindFuncs sync.Map

// binderOf returns the bindFunc of a type. It panics if documents cannot hold the type; a test
// covers every document type.
func binderOf(t reflect.Type) bindFunc {
	if cached, ok := bindFuncs.Load(t); ok {
		return cached.(bindFunc)
	}
	made := makeBinder(t)
	bindFuncs.Store(t, made)
	return made
}

func makeBinder(t reflect.Type) bindFunc {
	switch {
	case t == timeType:
		return bindTime
	case t == textMapType:
		return bindTextMap
	case t == durationType, t == shareType:
		return bindNumberText
	case t.Implements(enumType):
		_, anyCase := reflect.Zero(t).Interface().(caselessEnum)
		return makeEnumBinder(reflect.Zero(t).Interface().(enum).allowed(), anyCase)
	}
	switch t.Kind() {
	case reflect.String:
		return bindText
	case reflect.Bool:
		return bindBool
	case reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return bindUint
	case reflect.Float64:
		return bindFloat
	case reflect.Pointer:
		return makeOptionalBinder(t)
	case reflect.Slice:
		return makeListBinder(t)
	case reflect.Map:
		return makeMapBinder(t)
	case reflect.Struct:
		return makeStructBinder(t)
	default:
		panic(fmt.Sprintf("model: no binder for %v", t))
	}
}

func makeOptionalBinder(t reflect.Type) bindFunc {
	element := t.Elem()
	bind := binderOf(element)
	return func(b *binding, n *decode.Node, v reflect.Value) {
		if n.Kind == decode.Null {
			return
		}
		before := b.count()
		target := reflect.New(element)
		bind(b, n, target.Elem())
		// Leave an invalid scalar unset. Otherwise rules that compare it with other fields would
		// report a zero that the user never wrote.
		if b.count() == before || element.Kind() == reflect.Struct {
			v.Set(target)
		}
	}
}

func makeListBinder(t reflect.Type) bindFunc {
	bind := binderOf(t.Elem())
	ofText := t.Elem().Kind() == reflect.String
	return func(b *binding, n *decode.Node, v reflect.Value) {
		switch {
		case n.Kind == decode.Null && n.Plain:
			return
		case n.Kind != decode.List:
			b.report("must be a list, got %s", n.Describe())
			return
		case len(n.Items) > decode.MaxItems:
			b.report("must not have more than %d items, got %d", decode.MaxItems, len(n.Items))
			return
		}
		list := reflect.MakeSlice(t, len(n.Items), len(n.Items))
		for i := range n.Items {
			b.enterIndex(i)
			if item := &n.Items[i]; ofText && item.Kind == decode.Null && item.Plain {
				b.report("%s", cmp.Or(ambiguousText(item, true), "must not be empty"))
			} else {
				bind(b, item, list.Index(i))
			}
			b.leave()
		}
		v.Set(list)
	}
}

func makeMapBinder(t reflect.Type) bindFunc {
	bind := binderOf(t.Elem())
	return func(b *binding, n *decode.Node, v reflect.Value) {
		if !b.wantObject(n) {
			return
		}
		object := reflect.MakeMapWithSize(t, len(n.Items))
		for i, name := range n.Names {
			b.enter(name)
			key := reflect.ValueOf(name)
			if object.MapIndex(key).IsValid() {
				b.report("is given twice")
			}
			element := reflect.New(t.Elem()).Elem()
			bind(b, &n.Items[i], element)
			object.SetMapIndex(key, element)
			b.leave()
		}
		v.Set(object)
	}
}

// bindTextMap binds a map of strings, the most common map type in packages.
func bindTextMap(b *binding, n *decode.Node, v reflect.Value) {
	if !b.wantObject(n) {
		return
	}
	object := make(map[string]string, len(n.Items))
	for i, name := range n.Names {
		item := &n.Items[i]
		text, ok := textOf(item)
		problem := ambiguousText(item, false)
		if !ok {
			problem = notText(item)
		}
		if _, twice := object[name]; twice {
			b.reportAt(name, "is given twice")
		}
		if problem != "" {
			b.reportAt(name, "%s", problem)
		}
		object[name] = text
	}
	v.Set(reflect.ValueOf(object))
}

// wantObject reports whether n is an object that may be bound. A bare null of
// YAML stands for an empty one and needs no binding.
func (b *binding) wantObject(n *decode.Node) bool {
	switch {
	case n.Kind == decode.Null && n.Plain:
		return false
	case n.Kind != decode.Object:
		b.report("must be an object, got %s", n.Describe())
		return false
	case len(n.Items) > decode.MaxItems:
		b.report("must not have more than %d fields, got %d", decode.MaxItems, len(n.Items))
		return false
	}
	return true
}

// field describes how one member of an object is bound.
type field struct {
	name string
	// alias is an alternative name that input may use, or empty.
	alias string
	index int
	bind  bindFunc
	// required means that the member must be present. It is set only if the zero value is legal;
	// validation finds other missing members.
	required bool
	// notNull means that an optional switch must be true or false if it is present. A template that has lost its value
	// leaves a null, and that must not pass for an omitted member.
	notNull bool
	// ignored means that the member is known but skipped, because the store writes it.
	ignored bool
}

// indexFields indexes fields by name and alias.
func indexFields(fields []field) map[string]int {
	byName := make(map[string]int, len(fields))
	for i, f := range fields {
		byName[f.name] = i
		if f.alias != "" {
			byName[f.alias] = i
		}
	}
	return byName
}

func makeStructBinder(t reflect.Type) bindFunc {
	fields := fieldsOf(t)
	byName := indexFields(fields)
	return func(b *binding, n *decode.Node, v reflect.Value) {
		if b.wantObject(n) {
			b.bindFields(fields, byName, n, v)
		}
	}
}

func (b *binding) bindFields(fields []field, byName map[string]int, n *decode.Node, v reflect.Value) {
	var seen uint64
	var unknown map[string]bool
	for i, name := range n.Names {
		at, known := byName[name]
		b.enter(name)
		switch {
		case !known && unknown[name], known && seen&(1<<at) != 0:
			b.report("is given twice")
		case !known:
			if problem := misspelling(name, byName); problem != "" {
				b.report("is not the field that it looks like: %s", problem)
				break
			}
			if unknown == nil {
				unknown = make(map[string]bool)
			}
			unknown[name] = true
			b.noteUnknown()
			n.Items[i].Forget()
		default:
			seen |= 1 << at
			switch f := fields[at]; {
			case f.ignored:
				n.Items[i].Forget()
			case f.notNull && n.Items[i].Kind == decode.Null:
				b.report("must be true or false, got null")
			default:
				f.bind(b, &n.Items[i], v.Field(f.index))
			}
		}
		b.leave()
	}
	for i, f := range fields {
		if f.required && seen&(1<<i) == 0 {
			b.reportAt(f.name, requiredText)
		}
	}
}

// noteUnknown records the path of a member that matches no field.
func (b *binding) noteUnknown() {
	if len(b.unknown) >= maxProblems {
		return
	}
	if path := b.path(); path != `["$schema"]` { // a JSON file names its schema there, for editors
		b.unknown = append(b.unknown, path)
	}
}

// fieldsOf lists the members of a struct type.
func fieldsOf(t reflect.Type) []field {
	var fields []field
	for i := range t.NumField() {
		f := t.Field(i)
		if f.Anonymous && systemFields[f.Type] {
			for _, member := range reflect.VisibleFields(f.Type) {
				if !member.Anonymous {
					fields = append(fields, field{name: memberOf(member), ignored: true})
				}
			}
			continue
		}
		if f.Tag.Get("bind") == "ignored" {
			fields = append(fields, field{name: memberOf(f), ignored: true})
			continue
		}
		fields = append(fields, field{
			name:     memberOf(f),
			alias:    f.Tag.Get("alias"),
			index:    i,
			bind:     binderOf(f.Type),
			required: f.Tag.Get("bind") == "required",
			notNull:  f.Tag.Get("bind") == "notnull",
		})
	}
	for _, name := range platformFields[t] {
		fields = append(fields, field{name: name, ignored: true})
	}
	if len(fields) > 64 {
		panic(fmt.Sprintf("model: %v has more fields than the binder can track", t))
	}
	return fields
}

// memberOf is the JSON name of a field.
func memberOf(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	return name
}
