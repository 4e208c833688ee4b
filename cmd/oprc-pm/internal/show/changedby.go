package show

import (
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/model"
)

// senderTitle is the title of the column that shows who made a change. Without -o wide, the column
// appears only if some row has a sender. Without authentication no row does.
const senderTitle = "BY"

// senderName returns the display name of the user who made a change.
func senderName(c model.ChangedBy) string {
	if c.ByName != "" {
		return cli.Shorten(c.ByName, 40)
	}
	return c.By
}

// senderText identifies the user who made a change, even among users with the same name.
func senderText(c model.ChangedBy) string {
	if c.ByName != "" {
		return cli.Shorten(c.ByName, 80) + " (" + c.By + ")"
	}
	return c.By
}
