package guarded

import "encoding/json"

// maxLedger has room for the marks of model.MaxPublications.
const maxLedger = 6 << 10

// Mark says that a volume has one version of a publication.
type Mark struct {
	// ID identifies the version on this volume. Stamp orders the versions of a Name, and Version is for people.
	ID      string `json:"id"`
	Stamp   int64  `json:"stamp"`
	Name    string `json:"name"`
	Version uint64 `json:"version"`
	// Skipped counts the objects that the class had deleted. Places has the indexes of the first ones in the file.
	// Viewers can read a mark, so it has no ids.
	Skipped int   `json:"skipped,omitempty"`
	Places  []int `json:"places,omitempty"`
}

// Ledger is what a volume remembers of deliveries. Its guard reports it as model.UnitDisk.Published.
type Ledger struct {
	// Fence is the highest stamp that a delivery has had, or 0 if none has begun.
	Fence int64  `json:"fence"`
	Marks []Mark `json:"marks,omitempty"`
}

// ParseLedger returns an empty ledger for a text that is missing or damaged, so all is delivered again.
func ParseLedger(text string) (l Ledger) {
	if json.Unmarshal([]byte(text), &l) != nil {
		return Ledger{}
	}
	return l
}

func (l Ledger) text() string {
	text, _ := json.Marshal(l) // these types always encode
	return string(text)
}

// Mark returns the mark of a publication, or the zero value.
func (l Ledger) Mark(name string) Mark {
	for _, mark := range l.Marks {
		if mark.Name == name {
			return mark
		}
	}
	return Mark{}
}
