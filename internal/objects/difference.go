package objects

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// difference is what separates a stored object from the wanted one.
type difference struct {
	absent bool
	// write are the keys of the entries that are missing or have other values. remove and stuck are
	// those of the extra entries that the data grid can and cannot delete. All are sorted.
	write, remove, stuck []string
	// triggers: they must be written or cleared.
	triggers bool
	// conflict names something stored that the wanted object would replace. It is empty if the stored
	// object is a part of the wanted one.
	conflict string
}

// settled reports whether no call could bring the stored object any closer.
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
		case Addressable(key):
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

// triggerText returns the same text for equal triggers, and none for nil or empty ones. The text is
// longer than their form in a request.
func triggerText(t *model.ObjectTriggers) string {
	if t == nil || len(t.Functions)+len(t.Data) == 0 {
		return ""
	}
	text, _ := json.Marshal(t) // these types cannot fail
	return string(text)
}
