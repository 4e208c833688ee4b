package show

import (
	"cmp"
	"strings"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/model"
)

// UnitText returns a unit's last error, or else the text of its verdict.
func UnitText(u model.UnitStatus) string {
	return cmp.Or(u.LastError, u.Verdict().Text())
}

// UnitPhaseText returns a unit's phase, and says if the unit is failing although it is not down.
func UnitPhaseText(u model.UnitStatus) string { return phaseText(u, nil) }

// phaseText is UnitPhaseText with further marks.
func phaseText(u model.UnitStatus, marks []string) string {
	if u.Phase != model.UnitDown && u.Verdict().Fails() {
		marks = append(marks, "failing")
	}
	if len(marks) == 0 {
		return cli.Cell(string(u.Phase))
	}
	return cli.Cell(string(u.Phase)) + " (" + strings.Join(marks, ", ") + ")"
}
