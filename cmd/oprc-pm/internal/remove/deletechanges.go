package remove

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/model"
)

// A deletion waits for no read, so the last writes of each site stay on its claim.

func collectsChanges(d model.Deployment) bool {
	return d.VolumeClaim != "" && d.EffectiveBackup().Collects()
}

// collectedText says how far each site of a deployment is saved, the oldest first. It is "" if that is not known.
func (d *deletion) collectedText(ctx context.Context, key string) string {
	backups, _, _ := d.c.ObjectBackups(ctx, key, "") // a destination that fails must not prevent the deletion
	saved := map[string]time.Time{}
	for _, b := range backups {
		for _, at := range []time.Time{b.CreatedAt, b.ChangesUntil} {
			if !b.Replaced && at.After(saved[b.Cluster]) {
				saved[b.Cluster] = at
			}
		}
	}
	sites := slices.Sorted(maps.Keys(saved))
	slices.SortStableFunc(sites, func(a, b string) int { return saved[a].Compare(saved[b]) })
	var text strings.Builder
	for _, site := range sites {
		fmt.Fprintf(&text, "    %s is saved until %s\n", cli.Cell(site), saved[site].UTC().Format(time.RFC3339))
	}
	return text.String()
}
