package model

import (
	"strings"
	"unicode/utf8"
)

const (
	// MaxObjectBytes is the Size of the largest object that the control plane reads or writes.
	MaxObjectBytes = 64 << 20
	// ObjectItemBytes is what each entry, and each item of the triggers, adds to an object's Size. Even
	// an empty one takes memory, so a limit on keys and values alone would limit nothing.
	ObjectItemBytes = 64
	// MaxExactIDBytes limits the id of an object with ExactID.
	MaxExactIDBytes = 1024
)

// Object is an object of a data grid. Its JSON form is one line of an export.
type Object struct {
	// Collection is empty for the first collection of a deployment.
	Collection string
	Partition  uint32
	ID         string
	// Entries are its values, by key. Keys keep their case.
	Entries map[string]ObjectValue
	// Triggers is nil if the data grid has stored none for the object.
	Triggers *ObjectTriggers
	// ExactID marks an id that the data grid's API would refuse or put in lower case. Only a module can use it.
	ExactID bool
	// Hidden marks an id that was deleted, and has entries again. The data grid's API hides it, but a module reads them.
	Hidden bool
}

// IsMarked reports whether the data grid's API can't show the object.
func (o Object) IsMarked() bool { return o.ExactID || o.Hidden }

// CheckExactID refuses an id that no line of an export can have.
func CheckExactID(id string) error {
	if id == "" || len(id) > MaxExactIDBytes || strings.ContainsRune(id, 0) || !utf8.ValidString(id) {
		return Errorf(CodeInvalid, "the id of an object must have 1 to %d bytes of UTF-8, and no zero byte", MaxExactIDBytes)
	}
	return nil
}

// Size is the length of the object's keys and values, and ObjectItemBytes for each entry, trigger,
// call of a trigger and option of a call.
func (o Object) Size() int {
	size, items := 0, len(o.Entries)
	for key, value := range o.Entries {
		size += len(key) + len(value.Data)
	}
	count := func(lists ...[]TriggerTarget) {
		items++
		for _, list := range lists {
			for i := range list {
				items += 1 + len(list[i].Options)
			}
		}
	}
	if o.Triggers != nil {
		for _, t := range o.Triggers.Functions {
			count(t.OnComplete, t.OnError)
		}
		for _, t := range o.Triggers.Data {
			count(t.OnCreate, t.OnUpdate, t.OnDelete)
		}
	}
	return size + items*ObjectItemBytes
}

// ObjectValue is the value of one entry.
type ObjectValue struct {
	Data []byte
	// CRDTMap: the platform's type is VAL_TYPE_CRDT_MAP, not VAL_TYPE_BYTE.
	CRDTMap bool
}

// ObjectTriggers are the calls that a data grid makes when something happens to an object.
type ObjectTriggers struct {
	// Functions are keyed by the name of a method, and Data by the key of an entry.
	Functions map[string]FunctionTrigger `json:"func_trigger,omitempty"`
	Data      map[string]DataTrigger     `json:"data_trigger,omitempty"`
}

// FunctionTrigger lists the calls that follow a method.
type FunctionTrigger struct {
	OnComplete []TriggerTarget `json:"on_complete,omitempty"`
	OnError    []TriggerTarget `json:"on_error,omitempty"`
}

// DataTrigger lists the calls that follow a change of an entry.
type DataTrigger struct {
	OnCreate []TriggerTarget `json:"on_create,omitempty"`
	OnUpdate []TriggerTarget `json:"on_update,omitempty"`
	OnDelete []TriggerTarget `json:"on_delete,omitempty"`
}

// TriggerTarget is one call. Its members have the platform's names.
type TriggerTarget struct {
	Collection string `json:"cls_id"`
	Partition  uint32 `json:"partition_id,omitzero"`
	// Object is nil for a stateless method.
	Object  *string           `json:"object_id,omitzero"`
	Method  string            `json:"fn_id"`
	Options map[string]string `json:"req_options,omitempty"`
}

// ObjectSummary is what a listing says about an object.
type ObjectSummary struct {
	ID         string `json:"id"`
	Collection string `json:"collection"`
	Partition  uint32 `json:"partition"`
	// Entries counts its entries, and Version its changes.
	Entries uint64 `json:"entry_count"`
	Version uint64 `json:"version"`
}

// ObjectCollection is a collection of a deployment that runs.
type ObjectCollection struct {
	Name       string `json:"name"`
	Partitions uint32 `json:"partitions"`
}

// ObjectPage is a page of a deployment's objects, in the order of collection, partition and id.
type ObjectPage struct {
	Objects []ObjectSummary `json:"objects"`
	// Cursor asks for the next page. It is empty on the last one.
	Cursor string `json:"next_cursor,omitempty"`
	// Collections are all collections of the deployment, in order.
	Collections []ObjectCollection `json:"collections"`
}

// ImportResult says what became of the objects in one request.
type ImportResult struct {
	// Written counts the objects that were written and read back, and Unchanged those that were
	// there already.
	Written   int             `json:"written"`
	Unchanged int             `json:"unchanged"`
	Failed    []ImportFailure `json:"failed"`
	// DataGrids changes when a data grid of the deployment starts again, which can lose the objects
	// of earlier requests.
	DataGrids string `json:"data_grids"`
}

// ImportFailure names an object that an import did not store as it was sent.
type ImportFailure struct {
	ID         string       `json:"id"`
	Collection string       `json:"collection"`
	Partition  uint32       `json:"partition"`
	Reason     ImportReason `json:"reason"`
	// Message gives the cause and the remedy, without the id.
	Message string `json:"message"`
}

// ImportReason is why an object was not imported.
type ImportReason string

const (
	// ImportDiffers: the deployment has the object with other contents.
	ImportDiffers ImportReason = "differs"
	// ImportHidden: the id was deleted, and the data grid hides it for good.
	ImportHidden ImportReason = "hidden"
	// ImportTooLarge: one entry exceeds what a request to the data grid may have.
	ImportTooLarge ImportReason = "too_large"
	// ImportRefused: the data grid refused the object for another reason.
	ImportRefused ImportReason = "refused"
)
