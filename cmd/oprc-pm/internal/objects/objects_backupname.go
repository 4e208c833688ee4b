package objects

import (
	"errors"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/model"
)

// backupNamesHelp is the same for restores, exports and imports.
const backupNamesHelp = `--from-backup takes an ID, which objects backups lists, or one of these names:

  latest              the newest backup, with the changes that were collected since
  "2027-01-02 14:05"  the objects at that time of this computer's zone, or as shortly before as is known
  14:05, 2h           the same for today, and for two hours ago; a zone may follow a time, such as +01:00
  before-7            the backup that was made just before revision 7
  replaced            the objects that the last restore has replaced`

// outageHelp is the same for exports and imports.
const outageHelp = `A time at which a site was offline is refused, because some of its writes would be missing.
So is the ID of another site's backup. The message prints the --allow that goes on anyway.`

// backupName is the value of --from-backup. It gives a time its zone, because the node may have another one.
type backupName struct{ name *string }

func backupFlag(cmd *cobra.Command, name *string, usage string) {
	cmd.Flags().Var(backupName{name}, "from-backup", usage+" this `ID`, or a name from the text above, such as latest or a time")
}

func (b backupName) String() string { return *b.name }

func (backupName) Type() string { return "string" }

func (b backupName) Set(text string) error {
	if strings.Contains(text, "/") { // no path of the API can carry it
		return errors.New(`no id has a slash, and a time reads "2027-01-02 14:05"`)
	}
	at, err := parseTime(text, time.Now())
	*b.name = text
	if !at.IsZero() {
		*b.name = at.UTC().Format(time.RFC3339)
	}
	return err
}

// checkPrefix returns the value of --prefix for a backup, which the command line filters itself.
func checkPrefix(prefix string) (string, error) {
	id, err := model.ObjectID(prefix)
	if err != nil {
		return "", cli.Usagef("--prefix has up to 160 letters, digits or characters of ._:-, and there are no wildcards")
	}
	return id, nil
}
