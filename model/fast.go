package model

import (
	"reflect"
	"sync"
	"unicode/utf8"

	"github.com/oprc/oprc-pm/model/internal/decode"
)

// Documents arrive in large numbers, and nearly all are valid. The fast path decodes those in one
// pass over the text, directly into Go values, with few allocations. Like binders, its readers are
// built from the types. It gives up on any invalid or unusual input; the careful path (readOne,
// bindDocument) then decodes the document again and reports the problems. If the fast path accepts
// a document, the careful path gives the same value, with no unknown fields. Tests and a fuzz test
// compare the two.

// maxFastBytes limits the input of the fast path. A value needs at least two bytes, including its
// comma, so such a document cannot exceed maxValues.
const maxFastBytes = 2*decode.MaxValues - 1

// maxKeptBytes is the size of the largest document whose working memory is reused.
const maxKeptBytes = 64 << 10

// fastDecoder is the fast path's working memory.
type fastDecoder struct {
	decode.Scanner
	check checker
	// texts is a block of memory from which optional strings are allocated.
	texts []string
	// pairs holds the entries of a map until their number is known.
	pairs []pair
}

// pair is an entry of a map of strings.
type pair struct{ key, value string }

var fastDecoders = sync.Pool{New: func() any { return new(fastDecoder) }}

// decodeFast decodes data into v by the fast path and validates it. It reports whether it
// succeeded; if not, the caller must discard v.
func decodeFast[T any](data []byte, v *T, check func(*checker, *T)) bool {
	if len(data) > maxFastBytes || !utf8.Valid(data) {
		return false
	}
	d := fastDecoders.Get().(*fastDecoder)
	// This is the only copy: the strings in v are substrings of it.
	d.Scanner = decode.Scanner{Text: string(data)}
	readers()[reflect.TypeFor[T]()](d, reflect.ValueOf(v).Elem())
	d.End()
	if d.Gone {
		return false // d is not reused, because it holds leftovers
	}
	check(&d.check, v)
	good := d.check.count() == 0
	if good && len(data) <= maxKeptBytes {
		d.Scanner, d.texts = decode.Scanner{}, nil
		fastDecoders.Put(d)
	}
	return good
}

// readFunc reads the next value into v, which is zero.
type readFunc func(d *fastDecoder, v reflect.Value)

// readers holds the readers of the document types that have a fast path.
var readers = sync.OnceValue(func() map[reflect.Type]readFunc {
	all := map[reflect.Type]readFunc{}
	for _, t := range []reflect.Type{reflect.TypeFor[Package](), reflect.TypeFor[Deployment](), reflect.TypeFor[RuntimeState]()} {
		all[t] = makeReader(t)
	}
	return all
})

func makeReader(t reflect.Type) readFunc {
	switch {
	case t == timeType:
		return readTime
	case t == textMapType:
		return func(d *fastDecoder, v reflect.Value) { v.Set(reflect.ValueOf(d.textMap())) }
	case t == reflect.TypeFor[*string]():
		return readOptionalText
	case t == durationType, t == shareType:
		return readNumberText
	case t.Implements(enumType):
		return makeEnumReader(reflect.Zero(t).Interface().(enum).allowed())
	}
	switch t.Kind() {
	case reflect.String:
		return func(d *fastDecoder, v reflect.Value) { v.SetString(d.String()) }
	case reflect.Bool:
		return readBool
	case reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return readUint
	case reflect.Float64:
		return readFloat
	case reflect.Pointer:
		return makeOptionalReader(t.Elem())
	case reflect.Slice:
		return makeListReader(t)
	case reflect.Map:
		return makeMapReader(t)
	case reflect.Struct:
		return makeStructReader(t)
	default:
		return func(d *fastDecoder, _ reflect.Value) { d.Fail() }
	}
}

// makeStructReader returns a reader for objects. Members are usually in field order, which is how
// they are encoded, so it tries the next field first.
func makeStructReader(t reflect.Type) readFunc {
	fields := fieldsOf(t)
	byName, read := indexFields(fields), make([]readFunc, len(fields))
	var required uint64
	for i, f := range fields {
		if !f.ignored {
			read[i] = makeReader(t.Field(f.index).Type)
		}
		if f.required {
			required |= 1 << i
		}
	}
	return func(d *fastDecoder, v reflect.Value) {
		var met uint64
		for at, more := 0, d.Begin('{', '}'); more; at, more = at+1, d.More('}') {
			known := true
			if name := d.Name(); at >= len(fields) || fields[at].name != name {
				at, known = byName[name]
			}
			switch {
			case !known || met&(1<<at) != 0, fields[at].notNull && d.Null():
				d.Fail()
			case fields[at].ignored:
				d.Skip(0)
			default:
				read[at](d, v.Field(fields[at].index))
			}
			met |= 1 << at
		}
		if met&required != required {
			d.Fail()
		}
	}
}

func makeOptionalReader(element reflect.Type) readFunc {
	read := makeReader(element)
	return func(d *fastDecoder, v reflect.Value) {
		if !d.Null() {
			v.Set(reflect.New(element))
			read(d, v.Elem())
		}
	}
}

func makeListReader(t reflect.Type) readFunc {
	read, empty := makeReader(t.Elem()), reflect.MakeSlice(t, 0, 0)
	return func(d *fastDecoder, v reflect.Value) {
		v.Set(empty)
		for i, more := 0, d.Begin('[', ']'); more; i, more = i+1, d.More(']') {
			if i == decode.MaxItems {
				d.Fail()
				return
			}
			if i == v.Cap() {
				v.Grow(2)
			}
			v.SetLen(i + 1)
			read(d, v.Index(i))
		}
		v.SetCap(v.Len()) // copies of a document must not append into the same memory
	}
}

func makeMapReader(t reflect.Type) readFunc {
	read := makeReader(t.Elem())
	return func(d *fastDecoder, v reflect.Value) {
		v.Set(reflect.MakeMap(t))
		for more := d.Begin('{', '}'); more; more = d.More('}') {
			key := reflect.ValueOf(d.Name())
			if v.MapIndex(key).IsValid() || v.Len() == decode.MaxItems {
				d.Fail()
				return
			}
			element := reflect.New(t.Elem()).Elem()
			read(d, element)
			v.SetMapIndex(key, element)
		}
	}
}

func (d *fastDecoder) textMap() map[string]string {
	base := len(d.pairs)
	for more := d.Begin('{', '}'); more; more = d.More('}') {
		key := d.Name()
		d.pairs = append(d.pairs, pair{key, d.String()})
	}
	pairs := d.pairs[base:]
	if len(pairs) > decode.MaxItems || d.Gone {
		d.Fail()
		return nil
	}
	texts := make(map[string]string, len(pairs))
	for _, p := range pairs {
		texts[p.key] = p.value
	}
	if len(texts) != len(pairs) {
		d.Fail()
	}
	clear(pairs)
	d.pairs = d.pairs[:base]
	return texts
}
