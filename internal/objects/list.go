package objects

import (
	"bytes"
	"context"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// List returns up to limit objects of a shard whose ids begin with prefix, and the cursor of the next
// page, or nil at the end. A page before the last may be short. If several data grids hold the
// partition, any of them is good enough for a listing.
func List(ctx context.Context, shard Shard, prefix string, cursor []byte, limit int) (page []model.ObjectSummary, next []byte, err error) {
	// Our cursor consists of the last id that was returned, a zero byte, and the data grid's own cursor.
	after, from, valid := bytes.Cut(cursor, []byte{0})
	// All keys of a data grid sort before 0xff, where its scans end.
	if len(cursor) > 0 && !valid || bytes.HasPrefix(from, []byte{0xff}) {
		return nil, nil, model.Errorf(model.CodeInvalid, "the cursor does not come from a listing")
	}
	ask := limit
	if prefix != "" {
		// With a prefix, ask for a full page: a data grid searches in steps of the page size, and each step reads the
		// rest of the shard.
		ask = fullPage
	}
	if page, next, err = shard.List(ctx, prefix, from, ask); err != nil {
		return nil, nil, err
	}
	last := string(after)
	page = slices.DeleteFunc(page, func(o model.ObjectSummary) bool { return o.ID <= last })
	page = slices.CompactFunc(page, func(a, b model.ObjectSummary) bool { return a.ID == b.ID })
	if len(page) > limit {
		page, next = page[:limit], from
	} else if next == nil {
		return page, nil, nil
	}
	if len(page) > 0 {
		last = page[len(page)-1].ID
	}
	return page, append([]byte(last+"\x00"), next...), nil
}
