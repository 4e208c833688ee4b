package model

import (
	"bytes"
	"encoding/base64"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"unicode"
	"unicode/utf8"

	"github.com/oprc/oprc-pm/model/internal/decode"
)

// MaxObjectLineBytes limits the JSON form of an object. Escapes can double the size of a value.
const MaxObjectLineBytes = 2*MaxObjectBytes + 1<<20

// maxInlineDepth limits the nesting of a value in "entries", so that jq can read every line.
const maxInlineDepth = 100

// maxCheckedValue is the length up to which a value in "entries" is searched for a name given twice.
// The search keeps all names in memory, and no data grid accepts a longer value.
const maxCheckedValue = 4 << 20

var errObjectTooLarge = fmt.Errorf("the object is larger than %d MiB; each entry and trigger counts %d bytes beside its key and value", MaxObjectBytes>>20, ObjectItemBytes)

// A valueForm is the member of a line that holds a value.
type valueForm int

const (
	formJSON valueForm = iota
	formText
	formBase64
	formCRDTMap
)

var (
	formNames     = [...]string{formJSON: "entries", formText: "text", formBase64: "base64", formCRDTMap: "crdt_maps"}
	objectMembers = slices.Concat([]string{"id", "collection", "partition", "triggers", "exact_id", "hidden"}, formNames[:])
)

// AppendJSON appends the object as one line, without the newline. Equal objects give equal bytes,
// and UnmarshalJSON restores every byte of every value.
func (o Object) AppendJSON(line []byte) []byte { return o.appendJSON(line, false) }

// AppendJSONAsText is like AppendJSON, but puts JSON values into "text" too. It is for clients whose
// parsers round numbers.
func (o Object) AppendJSONAsText(line []byte) []byte { return o.appendJSON(line, true) }

// MarshalJSON implements json.Marshaler. An encoder may change the escapes in the result, and with
// them the bytes of values: use AppendJSON where they matter.
func (o Object) MarshalJSON() ([]byte, error) { return o.AppendJSON(nil), nil }

func (o Object) appendJSON(line []byte, asText bool) []byte {
	line = appendQuoted(append(line, `{"id":`...), o.ID)
	if o.Collection != "" {
		line = appendQuoted(append(line, `,"collection":`...), o.Collection)
	}
	if o.Partition != 0 {
		line = strconv.AppendUint(append(line, `,"partition":`...), uint64(o.Partition), 10)
	}
	var keys [len(formNames)][]string
	for _, key := range slices.Sorted(maps.Keys(o.Entries)) {
		form := o.Entries[key].form()
		if asText && form == formJSON {
			form = formText
		}
		keys[form] = append(keys[form], key)
	}
	for form := formJSON; form <= formCRDTMap; form++ {
		if form != formJSON && len(keys[form]) == 0 {
			continue
		}
		line = append(appendQuoted(append(line, ','), formNames[form]), ":{"...)
		for i, key := range keys[form] {
			if i > 0 {
				line = append(line, ',')
			}
			line = form.append(append(appendQuoted(line, key), ':'), o.Entries[key].Data)
		}
		line = append(line, '}')
	}
	if o.Triggers != nil {
		// Only invalid UTF-8 could make this fail.
		triggers, _ := json.Marshal(o.Triggers, json.Deterministic(true), jsontext.AllowInvalidUTF8(true))
		line = append(append(line, `,"triggers":`...), triggers...)
	}
	if o.ExactID {
		line = append(line, `,"exact_id":true`...)
	}
	if o.Hidden {
		line = append(line, `,"hidden":true`...)
	}
	return append(line, '}')
}

// appendQuoted appends a JSON string. The platform's ids, names and keys are always UTF-8, and form
// checks the values.
func appendQuoted[T string | []byte](line []byte, text T) []byte {
	line, _ = jsontext.AppendQuote(line, text)
	return line
}

func (f valueForm) append(line, data []byte) []byte {
	switch f {
	case formJSON:
		return append(line, data...)
	case formText:
		return appendQuoted(line, data)
	}
	return append(base64.StdEncoding.AppendEncode(append(line, '"'), data), '"')
}

func (v ObjectValue) form() valueForm {
	unreadable := func(r rune) bool { return unicode.IsControl(r) && r != '\t' && r != '\n' && r != '\r' }
	switch {
	case v.CRDTMap:
		return formCRDTMap
	// IsValid also refuses what other parsers would change: half a surrogate pair, and a name twice.
	case compactAndShallow(v.Data) && jsontext.Value(v.Data).IsValid():
		return formJSON
	case utf8.Valid(v.Data) && !bytes.ContainsFunc(v.Data, unreadable):
		return formText
	}
	return formBase64
}

// Type returns null, boolean, number, string, array or object for a value in "entries", and else the member that holds it.
func (v ObjectValue) Type() string {
	if form := v.form(); form != formJSON {
		return formNames[form]
	}
	return jsonTypes[jsontext.Value(v.Data).Kind()]
}

var jsonTypes = map[jsontext.Kind]string{'n': "null", 't': "boolean", 'f': "boolean", '0': "number", '"': "string", '[': "array", '{': "object"}

// compactAndShallow reports whether data, if it is JSON, has no white space between its tokens and
// is nested no deeper than maxInlineDepth.
func compactAndShallow(data []byte) bool {
	depth, quoted := 0, false
	for i := 0; i < len(data) && depth <= maxInlineDepth; i++ {
		switch c := data[i]; {
		case c == '"':
			quoted = !quoted
		case c == '\\':
			i++
		case quoted:
		case c <= ' ':
			return false
		case c == '[' || c == '{':
			depth++
		case c == ']' || c == '}':
			depth--
		}
	}
	return depth == 0
}

// EstimateObjectSize returns about the greatest Size that the JSON form of an object can have, without
// parsing it.
func EstimateObjectSize(data []byte) int {
	return len(data) + bytes.Count(data, []byte(","))*ObjectItemBytes
}

// newLineDecoder returns a decoder that remembers no names, because a line can have millions.
func newLineDecoder(data []byte) *jsontext.Decoder {
	return jsontext.NewDecoder(bytes.NewBuffer(data), jsontext.AllowDuplicateNames(true))
}

// UnmarshalJSON reads one object. It stores a value of "entries" in its compact form, normalizes the
// id unless it is marked as exact, and takes a member that is null as absent. The result shares no memory with data.
// An error is an *Error whose one problem has the line within data.
func (o *Object) UnmarshalJSON(data []byte) error {
	*o = Object{}
	d := newLineDecoder(data)
	err := o.read(d)
	at := d.InputOffset()
	if err == nil && len(bytes.TrimSpace(data[at:])) > 0 {
		err = errors.New("something follows the object")
	}
	if err == nil {
		return nil
	}
	// A fault of the syntax comes first, because it can be the cause of the others.
	if _, malformed := newLineDecoder(data).ReadValue(); malformed != nil {
		err = malformed
	}
	var syntactic *jsontext.SyntacticError
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		err = errors.New("malformed JSON: the object ends too early")
	case !errors.As(err, &syntactic):
	case errors.Is(err, jsontext.ErrDuplicateName): // within the value that was read last
		err = givenTwice(syntactic.JSONPointer.LastToken())
	default:
		if at, err = syntactic.ByteOffset, fmt.Errorf("malformed JSON: %w", syntactic.Err); !utf8.Valid(data) {
			err = errors.New("not valid UTF-8: save the file as UTF-8")
		}
	}
	line, _ := decode.PositionOf(data, int(at))
	return Invalid([]Problem{{Message: err.Error(), Line: line}})
}

func givenTwice(key string) error { return fmt.Errorf("the key %.80q is given twice", key) }

func (o *Object) read(d *jsontext.Decoder) error {
	seen, hasID := make([]string, 0, 8), false
	err := readMembers(d, `expected an object such as {"id":"c1","entries":{"count":5}}`, func(name string) error {
		if slices.Contains(seen, name) {
			return givenTwice(name)
		}
		seen = append(seen, name)
		switch form := slices.Index(formNames[:], name); {
		case !slices.Contains(objectMembers, name):
			if hint := Suggestion(name, objectMembers); hint != "" {
				return fmt.Errorf(`unknown member %q%s The entries of an object belong in "entries"`, name, hint)
			}
			return fmt.Errorf(`unknown member %.80q: the entries of an object belong in "entries", as in {"id":"c1","entries":{%.80q:5}}`, name, name)
		case d.PeekKind() == 'n':
			return d.SkipValue()
		case form >= 0:
			return readMembers(d, `"`+name+`" must be an object of keys and values`, func(key string) error { return o.readEntry(d, valueForm(form), key) })
		}
		value, err := d.ReadValue()
		if err != nil {
			return err
		}
		hasID = hasID || name == "id"
		return o.setMember(name, value)
	})
	switch {
	case err != nil:
		return err
	case !hasID:
		return errors.New(`the object has no "id"`)
	case o.Size() > MaxObjectBytes:
		return errObjectTooLarge
	}
	return o.settleID()
}

// settleID checks the id once its mark is known. It drops a mark that the id does not need.
func (o *Object) settleID() error {
	id, err := ObjectID(o.ID)
	if o.ExactID = o.ExactID && id != o.ID; o.ExactID {
		id, err = o.ID, CheckExactID(o.ID)
	}
	if err != nil {
		return fmt.Errorf("the id %.200q is not valid: %w", o.ID, err)
	}
	o.ID = id
	return nil
}

// readMembers reads a JSON object. It calls member with each name, to read the value.
func readMembers(d *jsontext.Decoder, ifNoObject string, member func(name string) error) error {
	token, err := d.ReadToken()
	if err == nil && token.Kind() != '{' {
		return errors.New(ifNoObject)
	}
	for err == nil {
		if token, err = d.ReadToken(); err != nil || token.Kind() == '}' {
			break
		}
		err = member(token.String())
	}
	return err
}

func (o *Object) setMember(name string, value jsontext.Value) error {
	switch name {
	case "id":
		text := string(value)
		if value.Kind() != '0' || bytes.ContainsAny(value, ".eE") {
			if json.Unmarshal(value, &text) != nil {
				return fmt.Errorf(`"id" must be a string or an integer, not %.40q`, text)
			}
		}
		o.ID = text
	case "exact_id":
		return readMark(name, value, &o.ExactID)
	case "hidden":
		return readMark(name, value, &o.Hidden)
	case "collection":
		if json.Unmarshal(value, &o.Collection) != nil {
			return errors.New(`"collection" must be a string`)
		}
	case "partition":
		if json.Unmarshal(value, &o.Partition) != nil {
			return errors.New(`"partition" must be an integer of 0 or more, without quotes`)
		}
	case "triggers":
		if EstimateObjectSize(value) > MaxObjectBytes {
			return errObjectTooLarge
		}
		var wrong *json.SemanticError
		err := json.Unmarshal(value, &o.Triggers, json.RejectUnknownMembers(true))
		if errors.As(err, &wrong) {
			return fmt.Errorf("%.200q is unknown or has the wrong type", "triggers"+string(wrong.JSONPointer))
		}
		return err
	}
	return nil
}

func readMark(name string, value jsontext.Value, mark *bool) error {
	if json.Unmarshal(value, mark) != nil {
		return fmt.Errorf(`%q must be true or false; the entries of an object belong in "entries"`, name)
	}
	return nil
}

func (o *Object) readEntry(d *jsontext.Decoder, form valueForm, key string) error {
	if _, twice := o.Entries[key]; twice {
		return givenTwice(key)
	}
	if len(o.Entries) == MaxObjectBytes/ObjectItemBytes {
		return errObjectTooLarge
	}
	value, err := d.ReadValue()
	switch {
	case err != nil:
		return err
	case form == formJSON:
		value = value.Clone()
		err = value.Compact(jsontext.AllowDuplicateNames(len(value) > maxCheckedValue))
	case value.Kind() != '"':
		return fmt.Errorf(`the value of %.80q in %q must be a string; JSON values belong in "entries"`, key, formNames[form])
	default:
		value, err = jsontext.AppendUnquote(nil, value)
	}
	if err != nil {
		return err
	}
	if form >= formBase64 {
		if value, err = base64.StdEncoding.AppendDecode(nil, value); err != nil {
			return fmt.Errorf("the value of %.80q in %q is not base64", key, formNames[form])
		}
	}
	if o.Entries == nil {
		o.Entries = map[string]ObjectValue{}
	}
	o.Entries[key] = ObjectValue{Data: value, CRDTMap: form == formCRDTMap}
	return nil
}
