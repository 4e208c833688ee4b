package guarded

import "encoding/json"

// maxLedger is the maximum size of an encoded Ledger, in bytes. It has room for model.MaxPublications entries.
const maxLedger = 6 << 10

// LedgerEntry records that one version of a publication (a file of objects that each site shall have) has been
// completely delivered to a volume.
type LedgerEntry struct {
	// ID identifies the delivered version on this volume. Name is the publication's name. Stamp increases with each
	// version and orders the versions, and Version is the number shown to users.
	ID      string `json:"id"`
	Stamp   int64  `json:"stamp"`
	Name    string `json:"name"`
	Version uint64 `json:"version"`
	// Skipped counts the published objects that were not written because the class had deleted them. SkippedIndexes
	// gives the positions of the first few in the publication's file. It holds no object ids, because users with the
	// viewer role can read the ledger.
	Skipped        int   `json:"skipped,omitempty"`
	SkippedIndexes []int `json:"places,omitempty"`
}

// Ledger is a volume's record of the publications that were delivered to it. The guard (a sidecar in the data grid's
// pod) reports it as model.UnitDisk.Published.
type Ledger struct {
	// HighestStamp is the highest stamp with which a delivery has begun, or 0 if none has. It is a fencing token: the
	// guard rejects a delivery with a lower stamp.
	HighestStamp int64         `json:"fence"`
	Entries      []LedgerEntry `json:"marks,omitempty"`
}

// ParseLedger decodes a ledger. It returns an empty ledger if the text is empty or damaged, so that all publications
// are delivered again.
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

// EntryFor returns the entry of the named publication, or the zero value.
func (l Ledger) EntryFor(name string) LedgerEntry {
	for _, mark := range l.Entries {
		if mark.Name == name {
			return mark
		}
	}
	return LedgerEntry{}
}
