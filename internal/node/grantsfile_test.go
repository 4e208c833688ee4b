package node

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/memory"
)

// TestGrantsFileThatIsBeingWritten: an empty or partial file revokes no role. Every editor leaves
// the file in that state briefly, and a full disk does so for longer.
func TestGrantsFileThatIsBeingWritten(t *testing.T) {
	t.Parallel()
	const one, other = "grants:\n- {principal: 'corp:ann', role: admin}\n", "- {principal: 'corp:ben', role: admin}\n"
	for name, tt := range map[string]struct {
		found, then string
		want        int
	}{
		"in part, then whole":  {one, one + other, 2},
		"empty, then whole":    {"", one + other, 2},
		"empty for good":       {"", "", 2},
		"one role taken back":  {one, one, 1},
		"all roles taken back": {"grants: []", "grants: []", 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				path := filepath.Join(t.TempDir(), "grants.yaml")
				write := func(text string) {
					if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
						t.Fatal(err)
					}
				}
				write(one + other)
				store := memory.New(fsm.NewMachine())
				s := &Service{backend: &backend{store: store}, logger: slog.New(slog.DiscardHandler)}
				s.cfg.Auth.GrantsFile = path
				ctx, cancel := context.WithCancel(t.Context())
				var keeping sync.WaitGroup
				keeping.Go(func() { s.keepGrants(ctx, 0) })
				pass := func(d time.Duration) (grants int, changed uint64) {
					<-time.After(d)
					synctest.Wait()
					_, err := store.View(t.Context(), storage.ReadOptions{}, func(r storage.Reader) error {
						list, err := storage.ListGrants(r)
						grants = len(list)
						if err == nil {
							changed, err = storage.AccessIndex(r)
						}
						return err
					})
					if err != nil {
						t.Fatal(err)
					}
					return grants, changed
				}
				_, before := pass(grantsInterval - grantsSettle/2)
				write(tt.found)
				pass(2 * grantsSettle) // and a look within
				write(tt.then)
				if grants, after := pass(3 * grantsInterval); grants != tt.want || tt.want == 2 && after != before {
					t.Errorf("%d grants, want %d; they were changed at %d, and before at %d", grants, tt.want, after, before)
				}
				cancel()
				keeping.Wait()
				if err := store.Close(); err != nil {
					t.Error(err)
				}
			})
		})
	}
}
