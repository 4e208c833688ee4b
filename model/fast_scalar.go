package model

import (
	"reflect"
	"slices"
	"strconv"
)

func readOptionalText(d *fastDecoder, v reflect.Value) {
	if !d.null() {
		v.Set(reflect.ValueOf(d.hold(d.string())))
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
	if c := d.peek(); c == '-' || c-'0' <= 9 {
		v.SetString(d.number())
	} else {
		v.SetString(d.string())
	}
}

// makeEnumReader returns a reader that accepts the allowed values in their exact spelling.
func makeEnumReader(allowed []string) readFunc {
	return func(d *fastDecoder, v reflect.Value) {
		text := d.string()
		if !slices.Contains(allowed, text) {
			d.fail()
		}
		v.SetString(text)
	}
}

func readBool(d *fastDecoder, v reflect.Value) {
	if d.literal("true") {
		v.SetBool(true)
	} else if !d.literal("false") {
		d.fail()
	}
}

func readUint(d *fastDecoder, v reflect.Value) {
	value, err := strconv.ParseUint(d.number(), 10, 64)
	if err != nil || v.OverflowUint(value) {
		d.fail()
	}
	v.SetUint(value)
}

func readFloat(d *fastDecoder, v reflect.Value) {
	value, err := strconv.ParseFloat(d.number(), 64)
	if err != nil {
		d.fail()
	}
	v.SetFloat(value)
}

func readTime(d *fastDecoder, v reflect.Value) {
	at, err := parseTime(d.string())
	if err != nil {
		d.fail()
	}
	v.Set(reflect.ValueOf(at))
}
