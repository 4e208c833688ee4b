package revisiontext

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
)

// Notes are the warnings below a table of deployments. They tell what has happened without a user, and does not show
// in the condition.
type Notes struct {
	// byRelease has the lines about each group, and about each deployment that is in none.
	byRelease map[string][]string
	// lost has the lines about the deployments that have lost objects, or may have.
	lost []string
}

// NewNotes returns the notes of an empty table.
func NewNotes() *Notes { return &Notes{byRelease: map[string][]string{}} }

// Add takes some more deployments of the table.
func (n *Notes) Add(raws []json.RawMessage) error {
	for _, raw := range raws {
		var d model.Deployment
		if err := json.Unmarshal(raw, &d); err != nil {
			return fmt.Errorf("decode deployment: %w", err)
		}
		if c := d.ObjectsKept(); c.Status == model.ConditionFalse {
			n.lost = append(n.lost, cli.Cell("deployment/"+d.Key+": "+c.Message))
		}
		if name := releaseName(d); n.byRelease[name] == nil {
			n.byRelease[name] = notesOn(d)
		}
	}
	return nil
}

// Print prints the notes to standard error, so that the table stays as programs know it.
func (n *Notes) Print(p *cli.Env) {
	for _, name := range slices.Sorted(maps.Keys(n.byRelease)) {
		for _, note := range n.byRelease[name] {
			p.Errorf("warning: %s: %s\n", cli.Cell(name), note)
		}
	}
	for _, note := range n.lost {
		p.Errorf("warning: %s\n", note)
	}
}

func releaseName(d model.Deployment) string {
	if d.Group() != "" {
		return "group " + d.Group() + " of package " + d.PackageName
	}
	return "deployment/" + d.Key
}

// notesOn returns what has happened to a deployment's rollout, each with the next step in a second line.
func notesOn(d model.Deployment) (notes []string) {
	if back := d.RolledBack(); back != nil {
		notes = append(notes, cli.Cell(back.Cause)+"\n  "+afterRollback(d))
	}
	if missed := d.RolloutStatus.MissedClusters(); len(missed) > 0 {
		text := fmt.Sprintf("%s has not reached the clusters that were offline in their window: %s", d.RevisionText(d.RolloutStatus.Revision), model.NameList(missed))
		notes = append(notes, cli.Cell(text)+"\n  "+afterMissedWindow(d))
	}
	if unsaved := d.RolloutStatus.BackupFailedClusters(); len(unsaved) > 0 {
		text := fmt.Sprintf("%s waits in the clusters whose backup before the change has failed: %s", d.RevisionText(d.RolloutStatus.Revision), model.NameList(unsaved))
		notes = append(notes, cli.Cell(text)+"\n  The leader tries again. To see why it fails: oprc-pm describe deployment "+cli.Cell(shell.Quote(d.Key)))
	}
	return notes
}

// NextSteps is RolloutNext, with the steps after an automatic rollback and after a missed window. Those hold no rollout.
func NextSteps(d model.Deployment) []string {
	steps := RolloutNext(d)
	if d.RolledBack() != nil {
		steps = append(steps, afterRollback(d))
	}
	if len(d.RolloutStatus.MissedClusters()) > 0 {
		steps = append(steps, afterMissedWindow(d))
	}
	return steps
}

// ResultNotes returns the lines that the status of a finished rollout lacks: why it was rolled back, and the next steps.
func ResultNotes(d model.Deployment) (lines []string) {
	if d.RolloutStatus == nil || d.RolloutStatus.Phase != model.RolloutComplete {
		return nil
	}
	if back := d.RolledBack(); back != nil {
		lines = append(lines, cli.Cell(back.Cause), afterRollback(d))
	}
	if len(d.RolloutStatus.MissedClusters()) > 0 {
		lines = append(lines, afterMissedWindow(d))
	}
	return lines
}

func afterRollback(d model.Deployment) string {
	return fmt.Sprintf("It was rolled back to revision %d. Apply a version without that fault, or apply the former files to stay there.", d.PinnedTo())
}

func afterMissedWindow(d model.Deployment) string {
	return "A cluster that was offline catches up in its next window. In an emergency, this changes all but frozen clusters now, without their backups: oprc-pm rollout resume " + cli.Cell(shell.Quote(d.Key)) + " --now"
}
