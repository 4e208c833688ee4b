package sim

import (
	"unicode/utf8"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/oprc/oprc-pm/internal/sim/platform"
)

// This file encodes and decodes the protobuf messages of a data grid. It shares no code with the control plane's client
// in crm/kube, so that a mistake on either side makes the tests fail.

// bytesCodec passes messages through in their wire format.
type bytesCodec struct{}

// Name implements encoding.Codec.
func (bytesCodec) Name() string { return "proto" }

// Marshal implements encoding.Codec.
func (bytesCodec) Marshal(v any) ([]byte, error) { return *v.(*[]byte), nil }

// Unmarshal implements encoding.Codec.
func (bytesCodec) Unmarshal(data []byte, v any) error {
	*v.(*[]byte) = append([]byte(nil), data...)
	return nil
}

// message builds an encoded protobuf message, field by field. The methods number and text omit a zero value, while
// optional and bytes always write the field.
type message []byte

func (m message) optional(field protowire.Number, value uint64) message {
	return protowire.AppendVarint(protowire.AppendTag(m, field, protowire.VarintType), value)
}

func (m message) number(field protowire.Number, value uint64) message {
	if value == 0 {
		return m
	}
	return m.optional(field, value)
}

func (m message) bytes(field protowire.Number, value []byte) message {
	return protowire.AppendBytes(protowire.AppendTag(m, field, protowire.BytesType), value)
}

func (m message) text(field protowire.Number, value string) message {
	if value == "" {
		return m
	}
	return protowire.AppendString(protowire.AppendTag(m, field, protowire.BytesType), value)
}

// fields decodes the fields of a protobuf message. If the message is malformed, it sets *err to the gRPC status that a
// real data grid would return.
type fields struct {
	encoded []byte
	err     *error
}

func (f fields) fail(why string) {
	*f.err = status.Error(codes.Internal, "failed to decode Protobuf message: "+why)
}

// all returns the values of a field, still encoded.
func (f fields) all(field protowire.Number, want protowire.Type) (values [][]byte) {
	for rest := f.encoded; len(rest) > 0; {
		number, kind, length := protowire.ConsumeField(rest)
		switch {
		case length < 0:
			f.fail("buffer underflow")
			return nil
		case number == field && kind != want:
			f.fail("invalid wire type")
		case number == field:
			_, _, tag := protowire.ConsumeTag(rest)
			values = append(values, rest[tag:length])
		}
		rest = rest[length:]
	}
	return values
}

func (f fields) optional(field protowire.Number) (value uint64, present bool) {
	for _, encoded := range f.all(field, protowire.VarintType) {
		value, _ = protowire.ConsumeVarint(encoded)
		present = true
	}
	return value, present
}

func (f fields) number(field protowire.Number) uint32 {
	value, _ := f.optional(field)
	return uint32(value)
}

// repeated returns each string, byte string or message of a field.
func (f fields) repeated(field protowire.Number) (list []fields) {
	for _, encoded := range f.all(field, protowire.BytesType) {
		value, _ := protowire.ConsumeBytes(encoded)
		list = append(list, fields{value, f.err})
	}
	return list
}

// one returns the last value of a field. Its bytes are nil only if the field is absent.
func (f fields) one(field protowire.Number) fields {
	if list := f.repeated(field); len(list) > 0 {
		return list[len(list)-1]
	}
	return fields{nil, f.err}
}

func (f fields) text() string {
	if !utf8.Valid(f.encoded) {
		f.fail("invalid string value: data is not UTF-8 encoded")
	}
	return string(f.encoded)
}

// entries decodes an object's entries, which are a map of the platform's ValData messages. It copies the values, so
// that they do not keep the request in memory.
func (f fields) entries(field protowire.Number) (entries []platform.Entry) {
	for _, pair := range f.repeated(field) {
		value := pair.one(2)
		entries = append(entries, platform.Entry{Key: pair.one(1).text(), Data: append([]byte(nil), value.one(1).encoded...), Type: value.number(2)})
	}
	return entries
}

// contents decodes the platform's protobuf message for an object, ObjData.
func (f fields) contents() platform.Contents {
	c := platform.Contents{Entries: f.entries(4)}
	if triggers := f.one(3).encoded; triggers != nil {
		c.Triggers = append([]byte{}, triggers...)
	}
	return c
}

// encodeValue encodes an entry's value as the platform's protobuf message ValData.
func encodeValue(e platform.Entry) (m message) {
	if len(e.Data) > 0 {
		m = m.bytes(1, e.Data)
	}
	return m.number(2, uint64(e.Type))
}

// encodeObject encodes an object as the platform's protobuf message ObjData. As in the real data grid, the entries come
// in no fixed order, and an entry omits an empty key or value.
func encodeObject(collection string, partition uint32, id string, c platform.Contents) message {
	m := message{}.bytes(1, message{}.text(1, collection).number(2, uint64(partition)).text(4, id))
	if c.Triggers != nil {
		m = m.bytes(3, c.Triggers)
	}
	values := make(map[string]message, len(c.Entries))
	for _, e := range c.Entries {
		values[e.Key] = encodeValue(e)
	}
	for key, value := range values {
		pair := message{}.text(1, key)
		if len(value) > 0 {
			pair = pair.bytes(2, value)
		}
		m = m.bytes(4, pair)
	}
	return m
}
