package model

import (
	"reflect"
	"slices"
	"strconv"
)

func readOptionalText(d *fastDecoder, v reflect.Value) {
	if !d.Null() {
		v.Set(reflect.ValueOf(d.hold(d.String())))
	}
}

// hold returns a pointer to text. Several strings share one allocation.
func (d *fastDecoder) hold(text string) *string {
	const block = 8
	if len(d.texts) == cap(d.texts) {
		d.texts = make([]string, 0, block)
	}
	d.texts = append(d.texts, text)
	return &d.texts[len(d.texts)-1]
}

// readNumberText reads a text that may also be given as a number.
func readNumberText(d *fastDecoder, v reflect.Value) {
	if c := d.Peek(); c == '-' || c-'0' <= 9 {
		v.SetString(d.Number())
	} else {
		v.SetString(d.String())
	}
}

// makeEnumReader returns a reader that accepts the allowed values in their exact spelling.
func makeEnumReader(allowed []string) readFunc {
	return func(d *fastDecoder, v reflect.Value) {
		text := d.String()
		if !slices.Contains(allowed, text) {
			d.Fail()
		}
		v.SetString(text)
	}
}

func readBool(d *fastDecoder, v reflect.Value) {
	if d.Literal("true") {
		v.SetBool(true)
	} else if !d.Literal("false") {
		d.Fail()
	}
}

func readUint(d *fastDecoder, v reflect.Value) {
	value, err := strconv.ParseUint(d.Number(), 10, 64)
	if err != nil || v.OverflowUint(value) {
		d.Fail()
	}
	v.SetUint(value)
}

func readFloat(d *fastDecoder, v reflect.Value) {
	value, err := strconv.ParseFloat(d.Number(), 64)
	if err != nil {
		d.Fail()
	}
	v.SetFloat(value)
}

func readTime(d *fastDecoder, v reflect.Value) {
	at, err := parseTime(d.String())
	if err != nil {
		d.Fail()
	}
	v.Set(reflect.ValueOf(at))
}
