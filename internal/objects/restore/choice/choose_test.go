package choice_test

import (
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/internal/objects/restore/choice"
	"github.com/oprc/oprc-pm/model"
)

// The choice needs neither a destination nor a node. Exports and restores are tested with the command line.
func TestChoose(t *testing.T) {
	t.Parallel()
	noon := time.Date(2027, 1, 2, 12, 0, 0, 0, time.UTC)
	made := func(id string, hoursAgo int, isReplaced bool) backup.Backup {
		return backup.Backup{ObjectBackup: model.ObjectBackup{ID: id, Cluster: "east", CreatedAt: noon.Add(-time.Duration(hoursAgo) * time.Hour), Replaced: isReplaced}}
	}
	listing := choice.Listing{Key: "till", Cluster: "east", All: []backup.Backup{made("undone", 1, true), made("new", 2, false), made("old", 4, false)}}
	for name, want := range map[string]struct {
		id               string
		merges, hasDoubt bool
		refusal          model.Code
	}{
		"old":                  {id: "old"},
		"latest":               {id: "new", merges: true, hasDoubt: true},
		"replaced":             {id: "undone"},
		"2027-01-02T09:00:00Z": {id: "old", merges: true},
		"2027-01-02T11:30:00Z": {id: "new", merges: true},
		"2027-01-02T07:00:00Z": {refusal: model.CodeNotFound},
		"2027-01-02T13:00:00Z": {refusal: model.CodeInvalid},
		"lost":                 {refusal: model.CodeInvalid},
		"yesterday":            {refusal: model.CodeNotFound},
	} {
		got, err := listing.Choose(nil, choice.Request{Name: name, Now: noon})
		switch {
		case err != nil || want.refusal != "":
			if err == nil || model.CodeOf(err) != want.refusal {
				t.Errorf("%s: got %v, want the code %q", name, err, want.refusal)
			}
		case got.Backup.ID != want.id, (got.Merge != nil) != want.merges, (len(got.Warnings) > 0) != want.hasDoubt:
			t.Errorf("%s: got %s, the merge %v and the warnings %q, want %+v", name, got.Backup.ID, got.Merge, got.Warnings, want)
		}
	}
}
