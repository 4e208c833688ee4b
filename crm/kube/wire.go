package kube

import (
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/oprc/oprc-pm/crm/gridwire"
	"github.com/oprc/oprc-pm/model"
)

// This file encodes and decodes the few data grid messages that this package needs.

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

// request returns the fields with which every request about objects begins.
func (s Shard) request() []byte {
	return gridwire.AppendNumber(gridwire.AppendText(nil, 1, s.Collection), 2, uint64(s.Partition))
}

// readSummary reads one object of a list. If it is the last of its page, it also returns the next
// cursor. A cursor can also come alone, with an empty id.
func readSummary(answer []byte) (o model.ObjectSummary, next []byte, err error) {
	err = gridwire.EachField(answer, func(number protowire.Number, value uint64, text []byte) error {
		switch number {
		case 1:
			o.ID = string(text)
		case 2:
			o.Version = value
		case 3:
			o.Entries = value
		case 4:
			next = append([]byte(nil), text...) // nil if it is empty
		}
		return nil
	})
	return o, next, err
}

// readStats reads the response of statsMethod. If a partition has several shards, the fullest
// counts, because they hold the same objects.
func readStats(answer []byte) (map[Shard]uint64, error) {
	counts := map[Shard]uint64{}
	err := gridwire.EachField(answer, func(number protowire.Number, _ uint64, shard []byte) error {
		if number != 1 {
			return nil
		}
		var of Shard
		var count uint64
		err := gridwire.EachField(shard, func(number protowire.Number, value uint64, text []byte) error {
			switch number {
			case 1:
				of.Collection = string(text)
			case 2:
				of.Partition = uint32(value)
			case 4:
				count = value
			}
			return nil
		})
		counts[of] = max(counts[of], count)
		return err
	})
	if err != nil {
		return nil, &Error{Kind: ErrInvalid, Message: "the data grid's answer cannot be read", Err: err}
	}
	return counts, nil
}
