package statebackup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/internal/dev/tests3"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/backup"
	"github.com/oprc/oprc-pm/storage/memory"
)

func newStore(t testing.TB, packages int) *memory.Store {
	t.Helper()
	s := memory.New(fsm.NewMachine())
	t.Cleanup(func() { _ = s.Close() })
	for i := range packages {
		c, err := storage.NewPutPackage(model.Package{Name: fmt.Sprintf("p%d", i)}, storage.Upsert, 0)
		if err != nil {
			t.Fatal(err)
		}
		apply(t, s, c)
	}
	return s
}

func apply(t testing.TB, s *memory.Store, c storage.Command) {
	t.Helper()
	if _, err := s.Apply(t.Context(), storage.Request{Command: c}); err != nil {
		t.Fatal(err)
	}
}

func content(t testing.TB, s *memory.Store) (digest string) {
	t.Helper()
	_, err := s.View(t.Context(), storage.ReadOptions{}, func(r storage.Reader) error {
		d, err := storage.ContentDigest(r)
		digest = d.String()
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return digest
}

func newManager(t testing.TB, s *memory.Store, change func(*Config), destinations ...destination.Destination) *Manager {
	t.Helper()
	cfg := Config{Node: "n1", Release: "test", Driver: "memory", TempDir: func() (string, error) { return t.TempDir(), nil }}
	if change != nil {
		change(&cfg)
	}
	m := New(cfg, Deps{Store: s, Destinations: destinations, Logger: slog.New(slog.DiscardHandler), Metrics: metrics.NewSet()})
	t.Cleanup(m.Close)
	return m
}

// eachDestination runs a test for a directory and for S3.
func eachDestination(t *testing.T, test func(t *testing.T, d destination.Destination)) {
	t.Run("directory", func(t *testing.T) {
		t.Parallel()
		test(t, destination.NewDirectory(filepath.Join(t.TempDir(), "made", "when", "needed")))
	})
	t.Run("s3", func(t *testing.T) {
		t.Parallel()
		test(t, inS3(t, tests3.Start(t)))
	})
}

func TestRunAndRestore(t *testing.T) {
	t.Parallel()
	eachDestination(t, func(t *testing.T, d destination.Destination) {
		s := newStore(t, 50)
		m := newManager(t, s, nil, d)
		made, err := m.Run(t.Context())
		if err != nil || len(made) != 1 {
			t.Fatalf("run: %v, %v", made, err)
		}
		list, err := m.List(t.Context())
		if err != nil || !slices.Equal(list, made) {
			t.Errorf("list: %v, %v, want %v", list, err, made)
		}
		if made[0].Index != 50 || made[0].Size == 0 || strings.Contains(made[0].Destination, "secret") {
			t.Errorf("made %+v", made[0])
		}
		// A cluster that starts with these destinations begins with this state.
		fresh := newStore(t, 0)
		f := newManager(t, fresh, func(c *Config) { c.RestoreIfEmpty = true }, d)
		if f.NotReadyReason(t.Context()) == "" {
			t.Error("a fresh node is ready before anything was restored")
		}
		f.RunInitialRestore(t.Context())
		if f.NotReadyReason(t.Context()) != "" || !f.WaitForInitialState(t.Context()) {
			t.Error("the node is not ready after the restore")
		}
		var names []string
		_, err = fresh.View(t.Context(), storage.ReadOptions{}, func(r storage.Reader) error {
			return storage.ListPackages(r, storage.PackageQuery{}, "", func(name string, _ []byte) (bool, error) {
				names = append(names, name)
				return true, nil
			})
		})
		if err != nil || len(names) != 50 {
			t.Errorf("%d packages were restored, %v, want 50", len(names), err)
		}
		if got := reasons(t, fresh); !slices.Equal(got, []string{ReasonRestored}) {
			t.Errorf("events: %v", got)
		}
		// Once only, also when all is gone again.
		for _, name := range names {
			apply(t, fresh, storage.DeletePackage{Name: name})
		}
		before := content(t, fresh)
		again := newManager(t, fresh, func(c *Config) { c.RestoreIfEmpty = true }, d)
		again.RunInitialRestore(t.Context())
		if got := content(t, fresh); got != before {
			t.Error("what people had deleted was restored again")
		}
	})
}

func reasons(t testing.TB, s *memory.Store) (list []string) {
	t.Helper()
	_, err := s.View(t.Context(), storage.ReadOptions{}, func(r storage.Reader) error {
		list = nil
		return storage.ListEvents(r, storage.EventQuery{}, func(e model.Event, _ []byte) (bool, error) {
			list = append(list, e.Reason)
			return true, nil
		})
	})
	if err != nil {
		t.Fatal(err)
	}
	return list
}

// noise does not compress.
func noise(t testing.TB, s *memory.Store, size int) {
	t.Helper()
	data := make([]byte, size/2)
	state := uint64(1)
	for i := range data {
		state = state*6364136223846793005 + 1442695040888963407
		data[i] = byte(state >> 56)
	}
	c, err := storage.NewUpdateRuntimeState(model.RuntimeState{Key: "noise", Status: fmt.Sprintf("%x", data)}, 0)
	if err != nil {
		t.Fatal(err)
	}
	apply(t, s, c)
}

// TestTwoNodesWriteOneBackup: in a directory that nodes share, two of them may write a backup of the
// same moment, and neither spoils that of the other.
func TestTwoNodesWriteOneBackup(t *testing.T) {
	t.Parallel()
	d := destination.NewDirectory(t.TempDir())
	const name = "oprc-c-20260101T000000Z-7.backup"
	write := func(text string, meanwhile func()) {
		t.Helper()
		if err := d.Put(t.Context(), name, int64(len(text)), func(w io.Writer) error {
			meanwhile()
			_, err := io.WriteString(w, text)
			return err
		}); err != nil {
			t.Error(err)
		}
	}
	write("of one node", func() { write("of the other", func() {}) })
	r, err := d.Open(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	if got, err := io.ReadAll(r); err != nil || string(got) != "of one node" {
		t.Errorf("the backup is %q, %v", got, err)
	}
}

// TestRetention keeps the bounds and touches nothing of others.
func TestRetention(t *testing.T) {
	t.Parallel()
	eachDestination(t, func(t *testing.T, d destination.Destination) {
		s := newStore(t, 1)
		id := s.Status().ClusterID
		put := func(name string) {
			if err := d.Put(t.Context(), name, 1, func(w io.Writer) error { _, err := w.Write([]byte("x")); return err }); err != nil {
				t.Fatal(err)
			}
		}
		now := time.Now().UTC()
		at := func(ago time.Duration) string { return now.Add(-ago).Format(destination.NameTimeLayout) }
		old := fmt.Sprintf("oprc-%s-%s-5.backup", id, at(100*time.Hour))
		recent := []string{
			fmt.Sprintf("oprc-%s-%s-6.backup", id, at(3*time.Hour)), fmt.Sprintf("oprc-%s-%s-7.backup", id, at(2*time.Hour)),
			fmt.Sprintf("oprc-%s-%s-8.backup", id, at(time.Hour)),
		}
		others := []string{
			fmt.Sprintf("oprc-OTHER-%s-5.backup", at(1000*time.Hour)),
			// Of a clock that is ahead: newer than what was just made.
			fmt.Sprintf("oprc-%s-%s-9.backup", id, now.Add(time.Hour).Format(destination.NameTimeLayout)),
		}
		for _, name := range append(append([]string{old}, recent...), others...) {
			put(name)
		}
		m := newManager(t, s, func(c *Config) { c.Count, c.Age = 3, 50*time.Hour }, d)
		made, err := m.Run(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		want := append([]string{made[0].Name, recent[1], recent[2]}, others...)
		slices.Sort(want)
		files, err := d.List(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, f := range files {
			got = append(got, f.Name)
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("kept %q, want %q", got, want)
		}
	})
}

// corrupting hands out a file with one byte changed.
type corrupting struct {
	destination.Destination
	mu  sync.Mutex
	bad bool
	// made is how often something was written.
	made int
}

func (c *corrupting) set(bad bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.bad = bad
}

func (c *corrupting) Put(ctx context.Context, name string, size int64, write func(io.Writer) error) error {
	c.mu.Lock()
	c.made++
	c.mu.Unlock()
	return c.Destination.Put(ctx, name, size, write)
}

func (c *corrupting) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	r, err := c.Destination.Open(ctx, name)
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil || !c.bad {
		return r, err
	}
	defer func() { _ = r.Close() }()
	b, err := io.ReadAll(r)
	b[len(b)/2] ^= 1
	return io.NopCloser(bytes.NewReader(b)), err
}

// TestWhatCannotBeReadBackIsNoBackup finds damage, keeps what was there before, and
// leaves nothing that looks like a backup.
func TestWhatCannotBeReadBackIsNoBackup(t *testing.T) {
	t.Parallel()
	s := newStore(t, 2)
	d := &corrupting{Destination: destination.NewDirectory(t.TempDir())}
	m := newManager(t, s, func(c *Config) { c.Count = 1 }, d)
	made, err := m.Run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	d.set(true)
	noise(t, s, 1000)
	var damage *backup.DamagedError
	if _, err := m.Run(t.Context()); !errors.As(err, &damage) || model.CodeOf(err) != model.CodeUnavailable {
		t.Errorf("run: got error %v, want damage", err)
	}
	list, err := m.List(t.Context())
	if err != nil || !slices.Equal(list, made) {
		t.Errorf("left: %v, %v, want the one before: %v", list, err, made)
	}
}

// TestSchedule runs leaders, with the clock of the test.
//
// Fault: A destination fails, or stores something else.
// Expected: Told; what was there stays.
func TestSchedule(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newStore(t, 2)
		d := &corrupting{Destination: destination.NewDirectory(t.TempDir())}
		m := newManager(t, s, func(c *Config) { c.Interval, c.Count = time.Hour, 3 }, d)
		lead := func() (stop func()) {
			ctx, cancel := context.WithCancel(t.Context())
			var done sync.WaitGroup
			done.Go(func() { m.Lead(ctx, 1) })
			return func() { cancel(); done.Wait() }
		}
		made := func(want int, when string) {
			t.Helper()
			synctest.Wait()
			d.mu.Lock()
			defer d.mu.Unlock()
			if d.made != want {
				t.Errorf("%s: %d backups, want %d", when, d.made, want)
			}
		}
		pass := func(d time.Duration) {
			<-time.After(d)
			synctest.Wait()
		}
		overdue := func(want string, when string) {
			t.Helper()
			var text strings.Builder
			m.deps.Metrics.WritePrometheus(&text)
			if !strings.Contains(text.String(), "\n"+metricOverdue+" "+want+"\n") {
				t.Errorf("%s: %s isn't %s", when, metricOverdue, want)
			}
		}
		stop := lead()
		made(1, "at first")
		pass(59 * time.Minute)
		made(1, "before the next is due")
		index := s.Status().AppliedIndex
		stop()
		stop = lead()
		made(1, "under a new leader")
		pass(2 * time.Minute)
		made(2, "after an hour")
		if got := s.Status().AppliedIndex; got != index {
			t.Errorf("backups that succeed wrote %d entries", got-index)
		}
		d.set(true)
		pass(59 * time.Minute)
		made(3, "the one that fails")
		pass(59 * time.Minute)
		overdue("0", "less than two intervals after the newest")
		pass(5 * time.Minute)
		overdue("1", "more than two intervals after the newest")
		stop()
		overdue("0", "on a node that makes no backups")
		stop = lead()
		synctest.Wait()
		overdue("1", "under a new leader, which knows the newest")
		d.set(false)
		pass(2 * time.Minute)
		overdue("0", "after a backup was made again")
		stop()
		if got, want := reasons(t, s), []string{ReasonBackupFailed, ReasonBackupFailed, ReasonBackupRecovered}; !slices.Equal(got, want) {
			t.Errorf("events of both leaders: %v, want %v", got, want)
		}
		if files, err := d.List(t.Context()); err != nil || len(files) != 3 {
			t.Errorf("%d backups are kept, %v, want 3", len(files), err)
		}
	})
}

// held blocks writers until it is released, like a store that does not respond.
type held struct {
	destination.Destination
	writing, letGo chan struct{}
	// listed is called whenever somebody looks what there is.
	listed func()
}

func (h *held) Put(ctx context.Context, name string, size int64, write func(io.Writer) error) error {
	close(h.writing)
	<-h.letGo
	return h.Destination.Put(ctx, name, size, write)
}

func (h *held) List(ctx context.Context) ([]destination.File, error) {
	h.listed()
	return h.Destination.List(ctx)
}

// TestDeposedLeaderWaitsForNoBackup: a leader's work ends with its term, even while another
// caller's backup goes to a slow destination. Otherwise the node could not lead again until that
// finished.
func TestDeposedLeaderWaitsForNoBackup(t *testing.T) {
	t.Parallel()
	ctx, depose := context.WithCancel(t.Context())
	defer depose()
	d := &held{destination.NewDirectory(t.TempDir()), make(chan struct{}), make(chan struct{}), depose}
	m := newManager(t, newStore(t, 1), func(c *Config) { c.Interval = time.Hour }, d)
	var done sync.WaitGroup
	done.Go(func() {
		if _, err := m.Run(t.Context()); err != nil {
			t.Error(err)
		}
	})
	<-d.writing
	ended := make(chan struct{})
	done.Go(func() { m.Lead(ctx, 1); close(ended) })
	select {
	case <-ended:
	case <-time.After(10 * time.Second):
		t.Error("a leader that was deposed waits for the backup of somebody else")
	}
	close(d.letGo)
	done.Wait()
}

// refusing is a destination that rejects all writes, and lists its contents only if listed is set.
type refusing struct {
	destination.Destination
	listed bool
}

var errRefused = errors.New("not now")

func (r *refusing) Put(context.Context, string, int64, func(io.Writer) error) error {
	return errRefused
}

func (r *refusing) List(ctx context.Context) ([]destination.File, error) {
	if !r.listed {
		return nil, errRefused
	}
	return r.Destination.List(ctx)
}

// TestScheduleBesideADestinationThatFails: the others get their backups when they are due, not
// later and not more often, since each new one removes an old one.
func TestScheduleBesideADestinationThatFails(t *testing.T) {
	t.Parallel()
	for _, listed := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			d := &corrupting{Destination: destination.NewDirectory(t.TempDir())}
			s := newStore(t, 1)
			m := newManager(t, s, func(c *Config) { c.Interval, c.Count = time.Hour, 3 }, &refusing{destination.NewDirectory(t.TempDir()), listed}, d)
			ctx, cancel := context.WithCancel(t.Context())
			var done sync.WaitGroup
			done.Go(func() { m.Lead(ctx, 1) })
			<-time.After(150 * time.Minute)
			synctest.Wait()
			cancel()
			done.Wait()
			if d.made != 3 {
				t.Errorf("with another one that fails (listed: %t) %d backups were made in two hours and a half, want 3", listed, d.made)
			}
			if got := reasons(t, s); !slices.Equal(got, []string{ReasonBackupFailed}) {
				t.Errorf("events: %v", got)
			}
		})
	}
}

// TestNewLeaderTellsThatBackupsAreMadeAgain: if one leader reported that backups fail, the next one
// reports that they work again.
func TestNewLeaderTellsThatBackupsAreMadeAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newStore(t, 1)
		d := &corrupting{Destination: destination.NewDirectory(t.TempDir())}
		m := newManager(t, s, func(c *Config) { c.Interval = time.Hour }, d)
		for _, bad := range []bool{true, false, false} {
			d.set(bad)
			ctx, cancel := context.WithCancel(t.Context())
			var done sync.WaitGroup
			done.Go(func() { m.Lead(ctx, 1) })
			synctest.Wait()
			cancel()
			done.Wait()
			<-time.After(2 * time.Hour)
		}
		if got, want := reasons(t, s), []string{ReasonBackupFailed, ReasonBackupRecovered}; !slices.Equal(got, want) {
			t.Errorf("events of the leaders: %v, want %v", got, want)
		}
	})
}

// TestScheduleAfterAClockThatWasAhead: a backup with a future timestamp does not prevent new
// backups.
func TestScheduleAfterAClockThatWasAhead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newStore(t, 1)
		d := &corrupting{Destination: destination.NewDirectory(t.TempDir())}
		ahead := destination.FileName(s.Status().ClusterID, backup.Header{CreatedAt: time.Now().AddDate(1, 0, 0), Index: 1}, destination.TriggerExplicit)
		if err := d.Put(t.Context(), ahead, 1, func(w io.Writer) error { _, err := w.Write([]byte("x")); return err }); err != nil {
			t.Fatal(err)
		}
		m := newManager(t, s, func(c *Config) { c.Interval = time.Hour }, d)
		ctx, cancel := context.WithCancel(t.Context())
		var done sync.WaitGroup
		done.Go(func() { m.Lead(ctx, 1) })
		<-time.After(90 * time.Minute)
		synctest.Wait()
		cancel()
		done.Wait()
		if made := d.made - 1; made != 2 {
			t.Errorf("%d backups were made in an hour and a half, want 2", made)
		}
	})
}

func TestS3Refused(t *testing.T) {
	t.Parallel()
	server := tests3.Start(t)
	server.Refuse(func(r *http.Request) bool { return r.Method == http.MethodPut })
	m := newManager(t, newStore(t, 1), nil, inS3(t, server))
	if _, err := m.Run(t.Context()); model.CodeOf(err) != model.CodeUnavailable {
		t.Errorf("run: got %v, want unavailable", err)
	}
	if list, err := m.List(t.Context()); err != nil || len(list) != 0 {
		t.Errorf("list: %v, %v", list, err)
	}
	for name, change := range map[string]func(*config.S3){
		"no scheme": func(c *config.S3) { c.Endpoint = "localhost:9000" },
		"a path":    func(c *config.S3) { c.Endpoint += "/x" },
		"no key":    func(c *config.S3) { c.Encryption, c.EncryptionKeyFile = "customer", "/does/not/exist" },
		"half a key": func(c *config.S3) {
			c.Encryption, c.EncryptionKeyFile = "customer", writeFile(t, "half.key", "0123456789abcdef")
		},
		"no CA": func(c *config.S3) { c.TLS.CACertPath = "/does/not/exist" },
	} {
		cfg := server.Config
		change(&cfg)
		if _, err := destination.NewS3(cfg); err == nil {
			t.Errorf("%s was accepted", name)
		}
	}
	// Without the CA, the server is not trusted.
	cfg := server.Config
	cfg.TLS.CACertPath = ""
	d, err := destination.NewS3(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	if _, err := d.List(ctx); err == nil {
		t.Error("a server was trusted that nobody vouches for")
	}
}

func TestNothingConfigured(t *testing.T) {
	t.Parallel()
	m := newManager(t, newStore(t, 0), nil)
	if _, err := m.List(t.Context()); model.CodeOf(err) != model.CodeFailedPrecondition {
		t.Errorf("list: %v", err)
	}
	if _, err := m.Run(t.Context()); model.CodeOf(err) != model.CodeFailedPrecondition {
		t.Errorf("run: %v", err)
	}
	m.Lead(t.Context(), 1)
	m.RunInitialRestore(t.Context())
	if m.NotReadyReason(t.Context()) != "" {
		t.Error("a node that restores nothing is not ready")
	}
}
