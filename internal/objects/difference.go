package objects

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// difference describes how a stored object differs from the wanted object.
type difference struct {
	absent bool
	// write has the keys of the entries that are missing or have different values. remove has the keys of the extra
	// entries that the data grid can delete, and stuck has the keys of the extra entries that it cannot delete. All
	// three are sorted.
	write, remove, stuck []string
	// triggers is true if the object's triggers must be written or cleared.
	triggers bool
	// conflict describes stored data that writing the wanted object would replace. It is empty if the stored object is
	// a subset of the wanted object.
	conflict string
}

// settled reports whether nothing is left to write or delete. Extra entries that the data grid cannot delete are
// ignored.
func (d difference) settled() bool {
	return !d.absent && len(d.write) == 0 && len(d.remove) == 0 && !d.triggers
}

func differenceOf(wanted, stored model.Object) (d difference) {
	var changed []string
	for key, value := range wanted.Entries {
		old, there := stored.Entries[key]
		if there && old.CRDTMap == value.CRDTMap && bytes.Equal(old.Data, value.Data) {
			continue
		}
		if d.write = append(d.write, key); there {
			changed = append(changed, key)
		}
	}
	for key := range stored.Entries {
		switch _, there := wanted.Entries[key]; {
		case there:
		case IsAddressable(key):
			d.remove = append(d.remove, key)
		default:
			d.stuck = append(d.stuck, key)
		}
	}
	slices.Sort(d.write)
	slices.Sort(d.remove)
	slices.Sort(d.stuck)
	old := triggerText(stored.Triggers)
	d.triggers = old != triggerText(wanted.Triggers)
	switch extra := slices.Concat(d.remove, d.stuck); {
	case len(changed) > 0:
		d.conflict = fmt.Sprintf("another value of %.200q", slices.Min(changed))
	case len(extra) > 0:
		d.conflict = fmt.Sprintf("the extra entry %.200q", extra[0])
	case d.triggers && old != "":
		d.conflict = "other triggers"
	}
	return d
}

// triggerText returns a canonical JSON text for comparing triggers, or "" for nil or empty triggers. The text is longer
// than the triggers' encoding in a request, so its length is an upper bound for their size.
func triggerText(t *model.ObjectTriggers) string {
	if t == nil || len(t.Functions)+len(t.Data) == 0 {
		return ""
	}
	text, _ := json.Marshal(t) // these types cannot fail
	return string(text)
}
