package statebackup

import (
	"context"
	"io"
	"slices"
	"testing"

	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/model"
)

// lookedAt is a destination that reads the manager's progress while it is in use.
type lookedAt struct {
	destination.Destination
	look func()
}

// Put implements Destination.
func (l *lookedAt) Put(ctx context.Context, name string, size int64, write func(io.Writer) error) error {
	return l.Destination.Put(ctx, name, size, func(w io.Writer) error {
		err := write(w)
		l.look()
		return err
	})
}

// Open implements Destination.
func (l *lookedAt) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	l.look()
	return l.Destination.Open(ctx, name)
}

// TestProgress: while a backup is made others can see how far it has come.
func TestProgress(t *testing.T) {
	t.Parallel()
	var seen []model.RunningBackup
	place := &lookedAt{Destination: destination.NewDirectory(t.TempDir())}
	m := newManager(t, newStore(t, 50), nil, place)
	place.look = func() { seen = append(seen, *m.Running()) }
	made, err := m.Run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	size := made[0].Size
	want := []model.RunningBackup{{Step: model.BackupWrites, Done: size, Size: size}, {Step: model.BackupChecks, Size: size}}
	for i := range seen {
		want[min(i, 1)].Since, want[min(i, 1)].Destination = seen[i].Since, place.String()
	}
	if !slices.Equal(seen, want) || seen[0].Since.IsZero() {
		t.Errorf("seen %+v, want %+v", seen, want)
	}
	if m.Running() != nil || !slices.Equal(m.Destinations(), []string{place.String()}) {
		t.Errorf("afterwards: %+v, %v", m.Running(), m.Destinations())
	}
}
