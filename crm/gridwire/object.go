package gridwire

import (
	"errors"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/oprc/oprc-pm/model"
)

// This file encodes and decodes an object. These are its protobuf field numbers:
//
//	object            triggers (3), a map of values (4)
//	value             data (1), type (2)
//	triggers          a map of function triggers (1), a map of data triggers (3)
//	function trigger  targets on completion (1) and on error (2)
//	data trigger      targets on creation (1), update (2) and deletion (3)
//	target            collection (1), partition (2), method (4), a map of options (5), object (6)
//	item of a map     key (1), value (2)

const crdtMapType = 1

// EncodeObject returns the protobuf message with the entries and triggers of a data grid's object.
func EncodeObject(o model.Object) (message []byte) {
	if o.Triggers != nil {
		message = AppendText(message, 3, EncodeTriggers(o.Triggers))
	}
	var value []byte
	for key, v := range o.Entries {
		value = AppendText(value[:0], 1, v.Data)
		if v.CRDTMap {
			value = AppendNumber(value, 2, crdtMapType)
		}
		message = appendItem(message, 4, key, value)
	}
	return message
}

// EncodeTriggers returns the message that ReadTriggers reads.
func EncodeTriggers(all *model.ObjectTriggers) (message []byte) {
	for name, t := range all.Functions {
		message = appendItem(message, 1, name, encodeTargets(t.OnComplete, t.OnError))
	}
	for key, t := range all.Data {
		message = appendItem(message, 3, key, encodeTargets(t.OnCreate, t.OnUpdate, t.OnDelete))
	}
	return message
}

// encodeTargets encodes a trigger's lists of targets: the first list as field 1, the second as field 2, and so on.
func encodeTargets(lists ...[]model.TriggerTarget) (message []byte) {
	for i, list := range lists {
		for _, t := range list {
			target := AppendText(AppendNumber(AppendText(nil, 1, t.Collection), 2, uint64(t.Partition)), 4, t.Method)
			for name, value := range t.Options {
				target = appendItem(target, 5, name, []byte(value))
			}
			if t.Object != nil {
				target = AppendText(target, 6, *t.Object)
			}
			message = AppendText(message, protowire.Number(i+1), target)
		}
	}
	return message
}

func appendItem(message []byte, number protowire.Number, key string, value []byte) []byte {
	size := 2 + protowire.SizeBytes(len(key)) + protowire.SizeBytes(len(value)) // each tag has one byte
	message = protowire.AppendVarint(protowire.AppendTag(message, number, protowire.BytesType), uint64(size))
	return AppendText(AppendText(message, 1, key), 2, value)
}

// ErrTooManyEntries is the error of ReadObject for an object that has more entries than fit in maxBytes.
var ErrTooManyEntries = errors.New("the object has too many entries")

// ReadObject decodes the response of a data grid's Get call. The values of the returned object share memory with
// answer. It returns ErrTooManyEntries as soon as there are more entries than an object of maxBytes can have.
func ReadObject(answer []byte, maxBytes int) (model.Object, error) {
	object, _, err := readPair(answer)
	if err == nil && object == nil {
		err = errors.New("it holds no object")
	}
	if err != nil {
		return model.Object{}, err
	}
	o := model.Object{Entries: map[string]model.ObjectValue{}}
	var triggers model.ObjectTriggers
	err = EachField(object, func(number protowire.Number, _ uint64, text []byte) error {
		switch number {
		case 3:
			return ReadTriggers(text, &triggers)
		case 4:
			if len(o.Entries)*model.ObjectItemBytes > maxBytes {
				return ErrTooManyEntries
			}
			return readItem(text, &o.Entries, readValue)
		}
		return nil
	})
	if len(triggers.Functions)+len(triggers.Data) > 0 {
		o.Triggers = &triggers
	}
	return o, err
}

func readValue(message []byte) (v model.ObjectValue, err error) {
	err = EachField(message, func(number protowire.Number, value uint64, text []byte) error {
		switch number {
		case 1:
			v.Data = text[:len(text):len(text)]
		case 2:
			v.CRDTMap = value == crdtMapType
		}
		return nil
	})
	return v, err
}

// ReadTriggers decodes the triggers in a message, and adds them to into.
func ReadTriggers(message []byte, into *model.ObjectTriggers) error {
	return EachField(message, func(number protowire.Number, _ uint64, item []byte) error {
		switch number {
		case 1:
			return readItem(item, &into.Functions, func(text []byte) (model.FunctionTrigger, error) {
				lists, err := readTargets(text)
				return model.FunctionTrigger{OnComplete: lists[1], OnError: lists[2]}, err
			})
		case 3:
			return readItem(item, &into.Data, func(text []byte) (model.DataTrigger, error) {
				lists, err := readTargets(text)
				return model.DataTrigger{OnCreate: lists[1], OnUpdate: lists[2], OnDelete: lists[3]}, err
			})
		}
		return nil
	})
}

// readTargets decodes a trigger's lists of targets, keyed by their field numbers.
func readTargets(message []byte) (map[protowire.Number][]model.TriggerTarget, error) {
	lists := map[protowire.Number][]model.TriggerTarget{}
	err := EachField(message, func(list protowire.Number, _ uint64, target []byte) error {
		var t model.TriggerTarget
		err := EachField(target, func(number protowire.Number, value uint64, text []byte) error {
			switch number {
			case 1:
				t.Collection = string(text)
			case 2:
				t.Partition = uint32(value)
			case 4:
				t.Method = string(text)
			case 5:
				return readItem(text, &t.Options, func(text []byte) (string, error) { return string(text), nil })
			case 6:
				t.Object = new(string(text))
			}
			return nil
		})
		lists[list] = append(lists[list], t)
		return err
	})
	return lists, err
}

// readItem decodes one entry of a protobuf map, and adds it to *into. It creates that map if it is nil.
func readItem[V any](item []byte, into *map[string]V, read func([]byte) (V, error)) error {
	key, value, err := readPair(item)
	if err != nil {
		return err
	}
	if *into == nil {
		*into = map[string]V{}
	}
	(*into)[string(key)], err = read(value)
	return err
}

// readPair returns the fields 1 and 2 of a message. One that is absent is nil.
func readPair(message []byte) (first, second []byte, err error) {
	err = EachField(message, func(number protowire.Number, _ uint64, text []byte) error {
		switch number {
		case 1:
			first = text
		case 2:
			second = text
		}
		return nil
	})
	return first, second, err
}
