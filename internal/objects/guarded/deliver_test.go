package guarded

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

func (w *world) Ledger() string { return w.ledger }

func (w *world) SetLedger(text string) error {
	w.ledger = text
	return nil
}

func (g grid) Set(_ context.Context, o model.Object) error {
	g.w.mu.Lock()
	defer g.w.mu.Unlock()
	maps.Copy(g.w.served[g.folder][o.ID].Entries, o.Entries)
	return nil
}

func (w *world) connect() *Client {
	conn, _ := w.dial(w.Context())
	c := Connect(conn, Config{Redial: w.dial, OnSlow: func() {}})
	w.Cleanup(func() { c.Close() })
	return c
}

// Fault: Each product has a further entry, other objects lie between the products, and two prices change.
// Expected: Only those two cross the link.
func TestADeliverySendsOnlyDifferences(t *testing.T) {
	inWorld(t, func(w *world) {
		w.fill("a0", 600, 100)
		var batch []model.Object
		for n := range 600 {
			stored := w.files["a0"][idOf(n)].Entries
			if n%200 != 7 {
				batch = append(batch, model.Object{ID: idOf(n), Entries: maps.Clone(stored)})
			}
			stored["stock"] = model.ObjectValue{Data: []byte("1")}
		}
		batch[0].Entries["v"], batch[596].Entries["v"] = model.ObjectValue{Data: []byte("2")}, model.ObjectValue{}
		c := w.connect()
		if _, err := c.BeginDelivery(w.Context(), 1, nil); err != nil {
			w.Fatal(err)
		}
		result, err := c.Deliver(w.Context(), shards[0], batch)
		if down, up := c.Close(); err != nil || result.Written != 2 || result.Unchanged != 0 || down+up > 4000 {
			w.Errorf("got %+v and %v, with %d bytes", result, err, down+up)
		}
	})
}

func TestAGuardTakesOnlyTheNewestDelivery(t *testing.T) {
	inWorld(t, func(w *world) {
		w.ledger = Ledger{Entries: []LedgerEntry{{ID: "kept"}, {ID: "cleared"}}}.text()
		ctx, writer, finisher, newest := w.Context(), w.connect(), w.connect(), w.connect()
		for _, c := range []*Client{writer, finisher, newest} {
			if _, err := c.BeginDelivery(ctx, 2, []string{"kept"}); err != nil {
				w.Fatal(err)
			}
		}
		_, written := writer.Deliver(ctx, shards[0], []model.Object{{ID: "a"}})
		_, finished := finisher.FinishDelivery(ctx, LedgerEntry{ID: "old"})
		_, begun := w.connect().BeginDelivery(ctx, 1, nil)
		for i, err := range []error{written, finished, begun} {
			if err == nil || !strings.Contains(err.Error(), "newer delivery") {
				w.Errorf("step %d: got %v", i, err)
			}
		}
		_, err := newest.FinishDelivery(ctx, LedgerEntry{ID: "new"})
		if !slices.EqualFunc(ParseLedger(w.ledger).Entries, []string{"kept", "new"}, func(m LedgerEntry, id string) bool { return m.ID == id }) {
			w.Errorf("got %v, and the ledger %s", err, w.ledger)
		}
	})
}
