package model

import (
	"bytes"
	"encoding/json"
	"errors"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

func nestedLists(depth int) string { return strings.Repeat("[", depth) + strings.Repeat("]", depth) }

// valuesByMember are values, by the member of a line that holds them.
var valuesByMember = map[string][]string{
	"entries": {
		`5`, `1.0`, `-0`, `1E400`, `12345678901234567890123`, `null`, `""`, `"<>&"`, "\"\u2028\x7f\"", `"\u003c\/\u00E9\ud83d\ude00"`,
		`"a \" b\\"`, `{"b":1,"a":[]}`, nestedLists(maxInlineDepth),
	},
	"text": {
		``, ` 5`, "5\n", `{"a": 1}`, `Ann <&>`, `05`, `1,2`, `"\ud800"`, `{"a":1,"a":2}`, "\uFEFF5", "a\r\n\tb\u2028", `"\`,
		nestedLists(maxInlineDepth + 1), nestedLists(20_000),
	},
	"base64": {"\xff", "\"\xed\xa0\x80\"", "\x00", "\x1b[2J"},
}

func checkObjectRoundTrip(t *testing.T, o Object) {
	t.Helper()
	for _, line := range [][]byte{o.AppendJSON(nil), o.AppendJSONAsText(nil)} {
		if !json.Valid(line) || bytes.ContainsAny(line, "\r\n") {
			t.Fatalf("%.200q is not one line of JSON", line)
		}
		var got Object
		if err := got.UnmarshalJSON(line); err != nil {
			t.Fatalf("%.200q: %v", line, err)
		}
		clear(line) // the object must not point into it
		if diff := cmp.Diff(got, o, cmpopts.EquateEmpty()); diff != "" {
			t.Fatalf("(-got +want)\n%s", diff)
		}
	}
}

func TestObjectValuesKeepEveryByte(t *testing.T) {
	t.Parallel()
	for member, values := range valuesByMember {
		for _, value := range values {
			o := Object{ID: "a", Entries: map[string]ObjectValue{"k": {Data: []byte(value)}}}
			if line := string(o.AppendJSON(nil)); !strings.Contains(line, `"`+member+`":{"k":`) {
				t.Errorf("%.80q gives %.200q, want it in %s", value, line, member)
			}
			if line := string(o.AppendJSONAsText(nil)); member == "entries" && !strings.Contains(line, `"entries":{},"text":{"k":"`) {
				t.Errorf("%.80q as text gives %.200q", value, line)
			}
			checkObjectRoundTrip(t, o)
		}
	}
}

func TestObjectLine(t *testing.T) {
	t.Parallel()
	for want, o := range map[string]Object{
		`{"id":"..","entries":{}}`:              {ID: ".."},
		`{"id":"a","entries":{},"triggers":{}}`: {ID: "a", Triggers: &ObjectTriggers{}},
		`{"id":"a","collection":"p.C","partition":3,"entries":{"":1,"K":2,"k":3,"k\n\"<":4},"text":{"t":"x y"},"base64":{"b":"/w=="},"crdt_maps":{"c":"NQ==","d":""}}`: {
			ID: "a", Collection: "p.C", Partition: 3, Entries: map[string]ObjectValue{
				"k": {Data: []byte("3")}, "K": {Data: []byte("2")}, "": {Data: []byte("1")}, "k\n\"<": {Data: []byte("4")},
				"t": {Data: []byte("x y")}, "b": {Data: []byte{0xff}}, "c": {Data: []byte("5"), CRDTMap: true}, "d": {CRDTMap: true},
			},
		},
		`{"id":"a","entries":{},"triggers":{"func_trigger":{"f":{},"g":{"on_error":[{"cls_id":"","fn_id":""}]}},` +
			`"data_trigger":{"K":{"on_update":[{"cls_id":"c","partition_id":1,"object_id":"","fn_id":"f","req_options":{"a":"","b":"<"}}]}}}}`: {
			ID: "a", Triggers: &ObjectTriggers{
				Functions: map[string]FunctionTrigger{"g": {OnError: []TriggerTarget{{}}}, "f": {}},
				Data: map[string]DataTrigger{"K": {OnUpdate: []TriggerTarget{
					{Collection: "c", Partition: 1, Object: new(""), Method: "f", Options: map[string]string{"b": "<", "a": ""}},
				}}},
			},
		},
	} {
		if got := string(o.AppendJSON(nil)); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
		checkObjectRoundTrip(t, o)
	}
}

func TestObjectAsPeopleWriteIt(t *testing.T) {
	t.Parallel()
	for in, want := range map[string]string{
		`{ "entries": {"a": [1.0, "\u003c b"]}, "id": "C1" } `:                   `{"id":"c1","entries":{"a":[1.0,"\u003c b"]}}`,
		`{"id":12345678901234567890123}`:                                         `{"id":"12345678901234567890123","entries":{}}`,
		`{"id":"a","collection":null,"partition":null,"text":null,"entries":{}}`: `{"id":"a","entries":{}}`,
	} {
		var o Object
		if err := o.UnmarshalJSON([]byte(in)); err != nil || string(o.AppendJSON(nil)) != want {
			t.Errorf("%s: got %s, %v, want %s", in, o.AppendJSON(nil), err, want)
		}
	}
}

func TestObjectRefusals(t *testing.T) {
	t.Parallel()
	for in, want := range map[string]string{
		``:                                   "ends too early",
		`{"id":"a"`:                          "ends too early",
		`null`:                               "expected an object",
		`{"id":"a"}{}`:                       "something follows",
		`{"entries":{}}`:                     `no "id"`,
		`{"id":1e+21}`:                       "a string or an integer",
		`{"id":["a"]}`:                       "a string or an integer",
		`{"id":"a b"}`:                       `the id "a b" is not valid`,
		"{\"id\":\"\u212a\"}":                "is not valid", // its lower case is k
		`{"id":"a","id":"b"}`:                `"id" is given twice`,
		`{"id":"a","entries":{"k":1,"k":2}}`: `"k" is given twice`,
		`{"entries":{"k":{"n":1,"n":2}}}`:    `"n" is given twice`,
		`{"triggers":{"func_trigger":{"f":{},"f":{}}}}`: `"f" is given twice`,
		`{"id":"a","count":5}`:                          `belong in "entries"`,
		`{"id":"a","Entries":{}}`:                       `did you mean`,
		`{"id":"a","entries":[]}`:                       `"entries" must be an object`,
		`{"id":"a","partition":-1}`:                     `"partition" must be`,
		`{"id":"a","collection":1}`:                     `"collection" must be`,
		`{"id":"a","text":{"k":5}}`:                     "must be a string",
		`{"id":"a","base64":{"k":"?"}}`:                 "is not base64",
		`{"text":{"k":""},"entries":{"k":1}}`:           `"k" is given twice`,
		`{"id":"a","triggers":{"on":1}}`:                `"triggers/on" is unknown`,
		"{\"id\":\"a\",\"text\":{\"\xe9\":\"\"}}":       "save the file as UTF-8",
		"{\n\"id\":\"a\",\n}":                           "malformed JSON",
	} {
		var refusal *Error
		if err := new(Object).UnmarshalJSON([]byte(in)); !errors.As(err, &refusal) || refusal.Code != CodeInvalid || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", in, err, want)
		}
	}
}

// Fault: a line of a few MiB holds more than a million tiny entries, or calls of a trigger. Each takes
// many times its length in memory.
// Expected: it is refused, and not read beyond the limit.
func TestTinyItemsCountTowardsTheSizeOfAnObject(t *testing.T) {
	t.Parallel()
	const most = MaxObjectBytes / ObjectItemBytes
	var o Object
	calls := `{"id":"a","triggers":{"func_trigger":{"f":{"on_error":[` + strings.Repeat("{},", most) + `{}]}}}}`
	if err := o.UnmarshalJSON([]byte(calls)); err == nil || !strings.Contains(err.Error(), "larger than 64 MiB") || o.Triggers != nil {
		t.Errorf("got %v for the calls, and has read them: %t", err, o.Triggers != nil)
	}
	entries := []byte(`{"id":"a","entries":{"":1`)
	for i := range most + 1 {
		entries = append(strconv.AppendInt(append(entries, `,"`...), int64(i), 36), `":1`...)
	}
	if err := o.UnmarshalJSON(append(entries, "}}"...)); err == nil || !strings.Contains(err.Error(), "larger than 64 MiB") || len(o.Entries) > most {
		t.Errorf("got %v after %d entries", err, len(o.Entries))
	}
	line := []byte(`{"id":"a","text":{"k":"vv"},"triggers":{"func_trigger":{"f":{"on_error":[{}]}},"data_trigger":{"k":{"on_delete":[{"req_options":{"a":""}}]}}}}`)
	if err := o.UnmarshalJSON(line); err != nil || o.Size() != 3+6*ObjectItemBytes {
		t.Errorf("got size %d, %v", o.Size(), err)
	}
}

// FuzzObjectJSON takes its input as a value and a key, and as a line.
func FuzzObjectJSON(f *testing.F) {
	f.Add([]byte(`{"id":7,"entries":{"a":[1, "\u003c"]},"base64":{"b":"/w=="},"triggers":{"func_trigger":{"f":{"on_error":[{"object_id":""}]}}}}`))
	f.Add([]byte(`{"a":["\ud83d\ude00 ",1.0]}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		checkObjectRoundTrip(t, Object{ID: "a", Entries: map[string]ObjectValue{strings.ToValidUTF8(string(data), ""): {Data: data}}})
		var o Object
		if o.UnmarshalJSON(data) == nil {
			checkObjectRoundTrip(t, o)
		}
	})
}
