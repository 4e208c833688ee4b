package classes

import (
	"cmp"
	"strings"
	"unicode/utf8"

	"github.com/oprc/oprc-pm/httpapi/internal/preview"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/model"
)

// entryChange is the response to SetEntry.
type entryChange struct {
	// Before is the entry's value before the write. It is nil if the object had no such entry.
	Before *string `json:"before,omitempty"`
}

// SetEntry stores the request's body, byte for byte, as one entry of an existing object. Unlike an import, it leaves the
// other entries alone, which the class may be writing meanwhile.
func (h *Handlers) SetEntry(rq web.Request) error {
	key, isNamed, badKey := rq.Query("entry")
	dryRun, _, badSwitch := rq.QueryBool("dry_run")
	ref, badRef := objectRef(rq)
	if strings.TrimSpace(key) == "" && (isNamed || badRef == nil) {
		badKey = cmp.Or(badKey, web.InvalidField("entry", "query parameter entry must name the entry to write"))
	}
	if err := cmp.Or(badKey, badSwitch, badRef); err != nil {
		return err
	}
	ctx, cancel := objectsDeadline(rq)
	defer cancel()
	m, err := h.findGrids(ctx, rq, &h.transferSlots, ref.Cluster, true)
	if err != nil {
		return err
	}
	defer m.Close()
	o, err := readObject(ctx, rq, m, ref)
	if err != nil {
		return err
	}
	var answer entryChange
	if present, exists := o.Entries[key]; exists {
		if present.CRDTMap || !utf8.Valid(present.Data) {
			return model.Errorf(model.CodeConflict, "entry %q holds no text; use an import to replace it", key)
		}
		answer.Before = new(string(present.Data))
	}
	if err := cmp.Or(preview.Check(rq, answer), checkGridsRemain(rq, m)); err != nil || dryRun {
		return rq.AnswerResult(answer, err)
	}
	o.Entries, o.Triggers = map[string]model.ObjectValue{key: {Data: rq.Ctx.PostBody()}}, nil
	rq.SetAuditObjectCount(1)
	shard := grids.ShardName{Collection: cmp.Or(o.Collection, m.Collections[0].Name), Partition: o.Partition}
	if err := m.MergeEntries(ctx, shard, o); err != nil {
		return m.ExplainError(ctx, err)
	}
	return rq.AnswerResult(answer, m.CheckNotRestarted(ctx))
}
