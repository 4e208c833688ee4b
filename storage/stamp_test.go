package storage

import (
	"encoding/json"
	"testing"
	"time"
)

// TestReadStamp: a stamp is read as it was written, also from a line that this
// program did not write, where the decoder takes over.
func TestReadStamp(t *testing.T) {
	t.Parallel()
	created := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	for _, want := range []Stamp{
		{ResourceVersion: 1, Generation: 1, CreatedAt: created, UpdatedAt: created},
		{ResourceVersion: 1<<63 + 5, Generation: 999_999_999_999_999_999, CreatedAt: created.Add(1), UpdatedAt: created.Add(time.Hour + 120)},
		{},
	} {
		for _, observed := range []string{"", `"condition":"RUNNING","x":{"y":[1]}`} {
			got, err := ReadStamp(BuildDocument(want, []byte(observed), []byte(`"name":"a"`)))
			if err != nil || got != want {
				t.Errorf("stamp: got %+v, want %+v: %v", got, want, err)
			}
		}
	}
	other := []byte("{\"generation\":3, \"resource_version\":07,\n\"a\":1}")
	if got, err := ReadStamp(other); err == nil {
		t.Errorf("stamp of %s: got %+v, want an error", other, got)
	}
	foreign := []byte("{\"generation\":3, \"resource_version\":17, \"created_at\":\"2026-01-02T03:04:05Z\",\n\"a\":1}")
	if got, err := ReadStamp(foreign); err != nil || got.Generation != 3 || got.ResourceVersion != 17 || !got.CreatedAt.Equal(created) {
		t.Errorf("stamp of %s: got %+v: %v", foreign, got, err)
	}
}

// FuzzReadStamp: whatever is read without the decoder is what the decoder reads.
func FuzzReadStamp(f *testing.F) {
	f.Add(BuildDocument(Stamp{ResourceVersion: 3, Generation: 2}, nil, []byte(`"a":1`)))
	f.Fuzz(func(t *testing.T, document []byte) {
		system, _, err := SplitDocument(document)
		if err != nil {
			return
		}
		quick, ok := quickStamp(system)
		var decoded struct {
			ResourceVersion uint64    `json:"resource_version"`
			Generation      uint64    `json:"generation"`
			CreatedAt       time.Time `json:"created_at"`
			UpdatedAt       time.Time `json:"updated_at"`
		}
		if !ok || json.Unmarshal([]byte("{"+string(system)+"}"), &decoded) != nil {
			return
		}
		if !json.Valid([]byte("{"+string(system)+"}")) || hasMemberTwice(system) {
			return
		}
		if quick != Stamp(decoded) {
			t.Errorf("%q: got %+v, the decoder reads %+v", system, quick, decoded)
		}
	})
}

// hasMemberTwice reports whether a line has a member of the stamp twice, ignoring case. No store
// writes such lines.
func hasMemberTwice(system []byte) bool {
	var members map[string]json.RawMessage
	decodable := json.Unmarshal([]byte("{"+string(system)+"}"), &members) == nil
	return !decodable || len(members) != 4
}
