// Package gridwire encodes and decodes the protobuf messages of a data grid: single fields, and whole objects. The data
// grid's API uses these messages, and its files on disk store an object's triggers in the same encoding.
package gridwire

import "google.golang.org/protobuf/encoding/protowire"

// AppendText appends a field that holds a string, bytes or a message.
func AppendText[T string | []byte](message []byte, number protowire.Number, text T) []byte {
	message = protowire.AppendTag(message, number, protowire.BytesType)
	return append(protowire.AppendVarint(message, uint64(len(text))), text...)
}

// AppendNumber appends a numeric field.
func AppendNumber(message []byte, number protowire.Number, value uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(message, number, protowire.VarintType), value)
}

// EachField calls fn for each numeric and string field of a message.
func EachField(message []byte, fn func(number protowire.Number, value uint64, text []byte) error) error {
	for len(message) > 0 {
		number, kind, length := protowire.ConsumeTag(message)
		if length < 0 {
			return protowire.ParseError(length)
		}
		message = message[length:]
		var value uint64
		var text []byte
		switch kind {
		case protowire.VarintType:
			value, length = protowire.ConsumeVarint(message)
		case protowire.BytesType:
			text, length = protowire.ConsumeBytes(message)
		default:
			length = protowire.ConsumeFieldValue(number, kind, message)
		}
		if length < 0 {
			return protowire.ParseError(length)
		}
		message = message[length:]
		if err := fn(number, value, text); err != nil {
			return err
		}
	}
	return nil
}
