package fsm

import (
	"encoding/binary"
	"fmt"
	"iter"

	"github.com/oprc/oprc-pm/storage"
)

// PackEntry packs encoded proposals into the data of one log entry.
func PackEntry(encoded [][]byte) []byte {
	size := 1 + binary.MaxVarintLen32
	for _, p := range encoded {
		size += len(p) + binary.MaxVarintLen32
	}
	b := make([]byte, 0, size)
	b = append(b, entryVersion)
	b = binary.AppendUvarint(b, uint64(len(encoded)))
	for _, p := range encoded {
		b = appendText(b, p)
	}
	return b
}

// EncodedProposals yields the still encoded proposals of one log entry. It stops at data that
// cannot be decoded.
func EncodedProposals(data []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		d := decoder{rest: data}
		if d.byte() != entryVersion {
			return
		}
		for range d.count(minProposal + 1) {
			if encoded := d.text(); d.err != nil || !yield(encoded) {
				return
			}
		}
	}
}

// UnpackEntry decodes the data of one log entry. The result aliases data.
func UnpackEntry(data []byte) ([]storage.Proposal, error) {
	d := decoder{rest: data}
	if version := d.byte(); d.err == nil && version != entryVersion {
		return nil, fmt.Errorf("decode log entry: version %d is newer than this program understands (%d)", version, entryVersion)
	}
	n := d.count(minProposal + 1)
	proposals := make([]storage.Proposal, 0, n)
	for range n {
		encoded := d.text()
		if d.err != nil {
			break
		}
		p, err := DecodeProposal(encoded)
		if err != nil {
			return nil, err
		}
		proposals = append(proposals, p)
	}
	if err := d.finish(); err != nil {
		return nil, fmt.Errorf("decode log entry: %w", err)
	}
	return proposals, nil
}
