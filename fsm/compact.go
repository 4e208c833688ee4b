package fsm

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/bolt"
)

// Compact rewrites the state file without the space left by deleted data. Entries are still applied
// meanwhile. It may be called from any goroutine.
func (f *FSM) Compact() (before, after int64, err error) {
	if err := f.faulted(); err != nil {
		return 0, 0, err
	}
	before, after, err = f.db.Compact()
	if errors.Is(err, bolt.ErrLost) {
		err = f.fail(err)
	}
	return before, after, err
}

// WriteAge returns how long the current write to the state file has taken, or 0 if there is none.
func (f *FSM) WriteAge() time.Duration { return f.db.WriteAge() }

// FileStats returns the size of the state file, and how much of it is in use.
func (f *FSM) FileStats() bolt.Stats { return f.db.Stats() }

// Scrub reads the whole state and compares it with its digest. The digest is otherwise only updated
// incrementally, so this is the only way to detect disk corruption. Damage is a fault, and the
// error includes remedy.
func (f *FSM) Scrub(ctx context.Context, remedy string) error {
	err := f.db.VerifyContent(ctx)
	if err != nil && ctx.Err() == nil && !errors.Is(err, storage.ErrClosed) {
		return f.fail(fmt.Errorf("%w; %s", err, remedy))
	}
	return err
}
