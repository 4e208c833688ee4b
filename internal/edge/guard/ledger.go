package guard

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/oprc/oprc-pm/model"
)

// ledgerName is the name of the ledger, a file that records which publications (sets of objects that the control plane
// delivers to sites) have been written to the volume. It is stored beside the objects, so it is lost or copied together
// with them.
const ledgerName = ".oprc-pm-published"

// Ledger implements guarded.Source. It returns the content of the file ledgerName, or "".
func (s source) Ledger() string {
	text, _ := os.ReadFile(filepath.Join(s.dir, ledgerName)) // then all is delivered again
	return string(text)
}

// SetLedger implements guarded.Source. It syncs the data grid's writes to disk, and then replaces the content of the
// file ledgerName.
func (s source) SetLedger(text string) error {
	cfg, path := Config{Dir: s.dir, Sync: model.SyncPeriodic}, filepath.Join(s.dir, ledgerName)
	if newSpaceWatch(cfg).incident != (incident{}) {
		return errors.New("the volume has been full, so a restart may delete the newest writes")
	}
	if disk := syncJournals(cfg); disk.Sync == "" {
		return errors.New(disk.Message)
	}
	err := os.WriteFile(path+".new", []byte(text), 0o644) //nolint:gosec // the next guard may run as another user
	if err == nil {
		err = withFile(path+".new", (*os.File).Sync)
	}
	if err == nil {
		err = os.Rename(path+".new", path)
	}
	if err != nil {
		return err
	}
	return withFile(s.dir, (*os.File).Sync)
}

// forgetDeliveries removes the ledger of a volume whose data grid has no files, as after somebody has emptied its folder.
func forgetDeliveries(cfg Config) {
	if err := unlessGone(os.Remove(filepath.Join(cfg.Dir, ledgerName))); err != nil {
		cfg.Logger.Warn("cannot remove the record of deliveries from an empty volume", "err", err)
	}
}
