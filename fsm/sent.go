package fsm

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/oprc/oprc-pm/storage"
)

// recordSent records how far events were sent to the webhooks that the command names. Other
// webhooks keep their position, so that a leader whose settings lack a webhook does not erase it
// for the next leader. If there are too many, those furthest behind are dropped.
func (a *applier) recordSent(c storage.RecordSent) (storage.Result, error) {
	before, err := storage.EventsSent(a.tx)
	if err != nil {
		return storage.Result{}, err
	}
	sent := map[string]uint64{}
	for _, s := range c.Webhooks {
		sent[s.Webhook] = s.Sequence
	}
	var others []storage.Sent
	for name, sequence := range before {
		if _, named := sent[name]; !named {
			others = append(others, storage.Sent{Webhook: name, Sequence: sequence})
		}
	}
	slices.SortFunc(others, func(a, b storage.Sent) int {
		return cmp.Or(cmp.Compare(b.Sequence, a.Sequence), cmp.Compare(a.Webhook, b.Webhook))
	})
	for _, s := range others[:min(len(others), max(0, storage.MaxSent-len(sent)))] {
		sent[s.Webhook] = s.Sequence
	}
	if maps.Equal(before, sent) {
		return storage.Result{Index: a.index, Outcome: storage.Unchanged}, nil
	}
	value, err := json.Marshal(sent) // sorts the names
	if err != nil {
		return storage.Result{}, fmt.Errorf("encode how far events were sent: %w", err)
	}
	return storage.Result{Index: a.index, Outcome: storage.Updated}, a.tx.Put(storage.EventsSentKey, value)
}

func appendSent(b []byte, c storage.RecordSent) []byte {
	b = binary.AppendUvarint(b, uint64(len(c.Webhooks)))
	for _, s := range c.Webhooks {
		b = appendText(b, s.Webhook)
		b = binary.AppendUvarint(b, s.Sequence)
	}
	return b
}

func (d *decoder) sent() storage.RecordSent {
	var c storage.RecordSent
	for n := d.count(2); n > 0 && d.err == nil; n-- {
		c.Webhooks = append(c.Webhooks, storage.Sent{Webhook: string(d.text()), Sequence: d.uvarint()})
	}
	return c
}
