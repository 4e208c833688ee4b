package model

import (
	"math/rand/v2"
	"reflect"
	"strconv"
	"strings"
)

// documentMaker writes JSON documents of a type that are nearly right: members in
// any order, missing, doubled or unknown, values of another kind, numbers and texts in
// every form, and white space anywhere.
type documentMaker struct {
	random *rand.Rand
	// faults: one in this many values and members is odd; 0 means none.
	faults int
	b      strings.Builder
}

func (m *documentMaker) document(t reflect.Type) string {
	m.b.Reset()
	m.space()
	m.value(t)
	m.space()
	text := m.b.String()
	if m.odd() {
		at := m.random.IntN(len(text))
		return text[:at] + m.pick("", ",", "}", "]", `"`, "\\", "\x00", "\x1f", "\xff", "\uFEFF", " ", "0") + text[at+m.random.IntN(2):]
	}
	return text
}

func (m *documentMaker) odd() bool                  { return m.faults > 0 && m.random.IntN(m.faults) == 0 }
func (m *documentMaker) pick(from ...string) string { return from[m.random.IntN(len(from))] }

func (m *documentMaker) space() {
	if m.random.IntN(8) == 0 {
		m.b.WriteString(m.pick(" ", "\n", "\t", "\r\n", "  "))
	}
}

func (m *documentMaker) value(t reflect.Type) {
	if m.odd() {
		m.b.WriteString(m.pick("null", "true", "nul", "-1", "1.0", "1e2", "01", "0x1", "1e999", "-", `""`, `"x"`, "[]", "{}", "[null]", `{"a":1}`,
			"18446744073709551615", "18446744073709551616", "4294967296", "65536", `"\ud800"`, `"\u00"`, "\"\t\"", strings.Repeat("[", 70)+strings.Repeat("]", 70)))
		return
	}
	switch {
	case t == timeType:
		m.b.WriteString(strconv.Quote(m.pick("2026-01-02T03:04:05Z", "2026-01-02T03:04:05.123456789+01:00", "0001-01-01T00:00:00Z")))
		return
	case t == durationType, t == shareType:
		m.b.WriteString(m.pick("5", `"30s"`, `"1h30m"`, "1.5", "-3", `"25%"`, "1e3", `""`))
		return
	case t.Implements(enumType):
		allowed := reflect.Zero(t).Interface().(enum).allowed()
		m.b.WriteString(strconv.Quote(m.pick(allowed...)))
		return
	}
	switch t.Kind() {
	case reflect.String:
		m.text()
	case reflect.Bool:
		m.b.WriteString(m.pick("true", "false"))
	case reflect.Uint16, reflect.Uint32, reflect.Uint64:
		m.b.WriteString(strconv.FormatUint(m.random.Uint64()>>(64-t.Bits())>>m.random.IntN(t.Bits()), 10))
	case reflect.Float64:
		m.b.WriteString(m.pick("0", "0.5", "1", "-0", "1e-7", "1.5E+21", "123456.789e-3", "0.99"))
	case reflect.Pointer:
		if m.random.IntN(4) == 0 {
			m.b.WriteString("null")
			return
		}
		m.value(t.Elem())
	case reflect.Slice:
		m.elements('[', ']', func(int) { m.value(t.Elem()) })
	case reflect.Map:
		m.elements('{', '}', func(i int) {
			key := m.pick("a", "LOG_LEVEL", "b c", "é", "", "\\n") + strconv.Itoa(i)
			if m.odd() {
				key = "a0"
			}
			m.name(key)
			m.value(t.Elem())
		})
	default:
		m.object(t)
	}
}

func (m *documentMaker) text() {
	m.b.WriteByte('"')
	m.b.WriteString(m.pick("", "a", "shop", "Cart.add", "500m", "1Gi", "é", "日本語", `\n`, `\"quoted\"`, `\u00e9`, `\ud83d\ude00`, `a\/b`, `\u2028`,
		"<&>", "\x7f", "plain text that is longer than eight bytes", strings.Repeat("x", 300)))
	m.b.WriteByte('"')
}

func (m *documentMaker) elements(opening, closing byte, element func(int)) {
	m.b.WriteByte(opening)
	for i := range m.random.IntN(4) {
		if i > 0 {
			m.b.WriteByte(',')
		}
		m.space()
		element(i)
		m.space()
	}
	m.b.WriteByte(closing)
}

func (m *documentMaker) name(name string) {
	m.b.WriteString(`"` + name + `"`)
	m.space()
	m.b.WriteByte(':')
	m.space()
}

// ignoredValue is what stands in members that the store writes.
func (m *documentMaker) ignoredValue() {
	m.b.WriteString(m.pick("7", "null", `"RUNNING"`, `"a\tb"`, `{}`, `[]`, `{"a":[1,true,{"b":null}],"a":-1.5e3}`, `[{"type":"Ready"}]`,
		strings.Repeat("[", 20)+strings.Repeat("]", 20)))
}

func (m *documentMaker) object(t reflect.Type) {
	fields := fieldsOf(t)
	inOrder := m.random.IntN(3) > 0
	order := m.random.Perm(len(fields))
	first := true
	m.b.WriteByte('{')
	for i := range fields {
		f := fields[i]
		if !inOrder {
			f = fields[order[i]]
		}
		if skipped := 4; f.ignored {
			if m.random.IntN(10) > 0 {
				continue
			}
		} else if !f.required && m.random.IntN(skipped) == 0 {
			continue
		}
		for range 1 + min(1, m.random.IntN(2))*btoi(m.odd()) {
			if !first {
				m.b.WriteByte(',')
			}
			first = false
			m.member(t, f)
		}
	}
	m.b.WriteByte('}')
}

func (m *documentMaker) member(t reflect.Type, f field) {
	m.space()
	switch {
	case m.odd():
		m.name(m.pick("color", "", `\u006eame`, "Name", f.name+"x"))
	case f.alias != "" && m.random.IntN(2) == 0:
		m.name(f.alias)
	default:
		m.name(f.name)
	}
	if f.ignored {
		m.ignoredValue()
	} else {
		m.value(t.Field(f.index).Type)
	}
	m.space()
}

func btoi(b bool) int {
	if b {
		return 1
	}
	return 0
}
