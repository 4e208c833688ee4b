package objects

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/model"
)

// namedFailures is how many objects an import names for each reason.
const namedFailures = 50

// importTally adds up the answers to the batches of an import.
type importTally struct {
	// mu guards all members while batches are under way.
	mu                                sync.Mutex
	total, written, unchanged, failed int
	collections                       []model.ObjectCollection
	// dataGrids is from the first answer.
	dataGrids *string
	reasons   map[model.ImportReason]*sameFailure
}

// sameFailure counts the objects that failed for one reason, and keeps the first ones.
type sameFailure struct {
	count int
	named []model.ImportFailure
}

func (t *importTally) begin(total int, collections []model.ObjectCollection) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.total, t.collections, t.reasons = total, collections, map[model.ImportReason]*sameFailure{}
}

// add counts an answer. It fails if the earlier answers came from other data grids.
func (t *importTally) add(result model.ImportResult) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.dataGrids = cmp.Or(t.dataGrids, &result.DataGrids); *t.dataGrids != result.DataGrids {
		return errors.New("a data grid has restarted, and may have lost the objects that were written before")
	}
	t.written, t.unchanged, t.failed = t.written+result.Written, t.unchanged+result.Unchanged, t.failed+len(result.Failed)
	for _, f := range result.Failed {
		same := cmp.Or(t.reasons[f.Reason], &sameFailure{})
		t.reasons[f.Reason], same.count, same.named = same, same.count+1, append(same.named, f)
	}
	// Answers arrive in any order, and each run must name the same objects.
	for _, same := range t.reasons {
		slices.SortFunc(same.named, func(a, b model.ImportFailure) int {
			return cmp.Or(cmp.Compare(a.Collection, b.Collection), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.ID, b.ID))
		})
		same.named = same.named[:min(len(same.named), namedFailures)]
	}
	return nil
}

// progress returns the line for a terminal.
func (t *importTally) progress() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.reasons == nil {
		return "checking the objects"
	}
	text := fmt.Sprintf("%d of %s imported", t.written+t.unchanged, model.Counted(t.total, "object"))
	if t.failed > 0 {
		text += fmt.Sprintf(", %d failed", t.failed)
	}
	return text
}

// failures returns an error that names the failed objects under their causes, or nil.
func (t *importTally) failures(verb string) error {
	if t.failed == 0 {
		return nil
	}
	var text strings.Builder
	fmt.Fprintf(&text, "%s not %s", model.Counted(t.failed, "object"), verb)
	for _, reason := range slices.Sorted(maps.Keys(t.reasons)) {
		same, names := t.reasons[reason], map[string][]string{}
		for _, f := range same.named {
			names[f.Message] = append(names[f.Message], t.nameOf(f))
		}
		for _, cause := range slices.Sorted(maps.Keys(names)) {
			fmt.Fprintf(&text, "\n%s: %s\n  %s", reason, cli.Cell(cause), strings.Join(names[cause], ", "))
		}
		if more := same.count - len(same.named); more > 0 {
			fmt.Fprintf(&text, "\n%s: %d more", reason, more)
		}
	}
	return errors.New(text.String())
}

// nameOf adds the collection and the partition to an id, where the deployment has several.
func (t *importTally) nameOf(f model.ImportFailure) string {
	var where []string
	if len(t.collections) > 1 {
		where = append(where, f.Collection)
	}
	if partitioned(t.collections) {
		where = append(where, fmt.Sprint("partition ", f.Partition))
	}
	if len(where) == 0 {
		return cli.Cell(f.ID)
	}
	return cli.Cell(f.ID + " (" + strings.Join(where, ", ") + ")")
}
