package bench

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"time"
)

// SnapshotOptions sets what is backed up, and under which load.
type SnapshotOptions struct {
	// Nodes is the size of the control plane. The leader is backed up.
	Nodes int
	// Packages is the number of packages to store and write, and Bytes the size of each.
	Packages, Bytes int
	// Puts is the load.
	Puts Load
	// Turns is how often it is measured without backups and with them.
	Turns int
}

// DefaultSnapshotOptions returns options for a run of half a minute.
func DefaultSnapshotOptions() SnapshotOptions {
	return SnapshotOptions{
		Nodes: 3, Packages: 20_000, Bytes: 2 << 10, Turns: 3,
		Puts: Load{Clients: 64, Warmup: 300 * time.Millisecond, Duration: 3 * time.Second},
	}
}

// SmokeSnapshotOptions returns options for a run of a few seconds.
func SmokeSnapshotOptions() SnapshotOptions {
	o := DefaultSnapshotOptions()
	o.Packages, o.Turns = 100, 1
	o.Puts = Load{Clients: 8, Warmup: 20 * time.Millisecond, Duration: 200 * time.Millisecond}
	return o
}

// Validate implements Experiment.
func (o SnapshotOptions) Validate() error {
	_, err := newTemplate("p", o.Bytes)
	return errors.Join(
		within("number of nodes", o.Nodes, 1, 9), within("number of packages", o.Packages, max(1, o.Puts.Clients), 10_000_000-1),
		within("number of turns", o.Turns, 1, 1000), o.Puts.Validate(), err)
}

// Run compares puts during continuous backups of the leader with puts alone. Every backup must be
// intact, hold every package, and include all writes that were acknowledged before it was
// requested.
func (o SnapshotOptions) Run(ctx context.Context, h Host) (Run, error) {
	run := Run{
		Name:    "snapshot under load, " + countText(o.Nodes, "node") + ", " + countText(o.Packages, "package"),
		Clients: o.Puts.Clients, Turns: o.Turns, WarmupSeconds: o.Puts.Warmup.Seconds(), TurnSeconds: o.Puts.Duration.Seconds(),
		Settings: map[string]string{"nodes": strconv.Itoa(o.Nodes), "packages": strconv.Itoa(o.Packages), "document_bytes": strconv.Itoa(o.Bytes)},
	}
	return h.perform(ctx, run, o.run)
}

func (o SnapshotOptions) run(ctx context.Context, x *experiment) (err error) {
	local, err := x.host.startLocal(ctx, o.Nodes, x.dir)
	if err != nil {
		return err
	}
	defer closing(&err, local.Close)
	docs, err := newBulk(newPrefix(), o.Packages, o.Bytes)
	if err != nil {
		return err
	}
	addrs := local.Addrs()
	x.host.progress("storing %s", countText(o.Packages, "package"))
	if err := docs.fill(ctx, &x.host, addrs, 0, o.Packages); err != nil {
		return err
	}
	leader, err := local.leader(ctx, x.host.opTimeout())
	if err != nil {
		return err
	}
	puts := func(name string) *recorder {
		return &recorder{subject: docs.puts(o.Packages, o.Puts.Clients).Subject(name, addrs, x.host.opTimeout(), local.Processes())}
	}
	alone, under := puts("puts alone"), puts("puts under backups")
	taker := newBackupTaker(x, leader.ready.HTTPAddr, o.Packages)
	defer taker.close()
	var losses []float64
	for turn := range o.Turns {
		quiet, err := x.turn(ctx, alone, o.Puts, turn+1, o.Turns)
		if err != nil {
			return err
		}
		busy, err := taker.during(ctx, func() (Turn, error) { return x.turn(ctx, under, o.Puts, turn+1, o.Turns) })
		if err != nil {
			return err
		}
		losses = append(losses, 100*(1-over(busy.OpsPerSecond, quiet.OpsPerSecond)))
	}
	x.run.Subjects = append(x.run.Subjects, alone.report(), under.report())
	x.median(Figure{Name: "puts lost to backups", Unit: "%", Note: "the leader is backed up without a pause"}, losses)
	x.median(Figure{Name: "time of a backup", Unit: "s"}, taker.seconds)
	x.figure(Figure{Name: "backups, each whole", Value: float64(len(taker.seconds)), Unit: "backups"})
	x.figure(Figure{Name: "size of a backup", Value: float64(taker.size) / 1e6, Unit: "MB"})
	return docs.verify(ctx, &x.host, addrs, o.Packages, max(1, o.Packages/5000))
}

// backupTaker takes backups of a node, one after the other, and checks them.
type backupTaker struct {
	host     Host
	addr     string
	file     string
	packages int
	client   *http.Client

	seconds []float64
	size    int64
}

func newBackupTaker(x *experiment, addr string, packages int) *backupTaker {
	return &backupTaker{
		host: x.host, addr: addr, file: filepath.Join(x.dir, "backup"), packages: packages,
		client: &http.Client{Transport: &http.Transport{}},
	}
}

func (b *backupTaker) close() { b.client.CloseIdleConnections() }

// during takes backups while fn runs, at least one, and waits for the last.
func (b *backupTaker) during(ctx context.Context, fn func() (Turn, error)) (Turn, error) {
	var over atomic.Bool
	taken := make(chan error, 1)
	go func() {
		for {
			if err := b.take(ctx); err != nil || over.Load() {
				taken <- err
				return
			}
		}
	}()
	t, err := fn()
	over.Store(true)
	if takeErr := <-taken; takeErr != nil {
		err = errors.Join(err, fmt.Errorf("take a backup: %w", takeErr))
	}
	return t, err
}

// take takes a backup. The program itself verifies it, in a separate process that does not block
// the load.
func (b *backupTaker) take(ctx context.Context) error {
	oldest, err := b.host.appliedIndex(ctx, b.addr)
	if err != nil {
		return err
	}
	began := time.Now()
	if b.size, err = b.download(ctx); err != nil {
		return err
	}
	b.seconds = append(b.seconds, time.Since(began).Seconds())
	inspect := exec.CommandContext(ctx, b.host.Executable, "cluster", "snapshot", "inspect", b.file, "-o", "json")
	inspect.Env = b.host.Env
	var stderr bytes.Buffer
	inspect.Stderr = &stderr
	out, err := inspect.Output()
	if err != nil {
		return wrongf("GET "+backupPath, "inspect: %v: %s", err, excerpt(stderr.Bytes()))
	}
	var header struct {
		Index     uint64         `json:"index"`
		Documents map[string]int `json:"documents"`
	}
	if err := json.Unmarshal(out, &header); err != nil {
		return wrongf("GET "+backupPath, "inspect: %v: %s", err, excerpt(out))
	}
	if header.Index < oldest || header.Documents["package"] != b.packages {
		return wrongf("GET "+backupPath, "is of index %d with %d packages, want at least %d with %d",
			header.Index, header.Documents["package"], oldest, b.packages)
	}
	return nil
}

const backupPath = "/api/v1/cluster/snapshot"

// download writes a backup to the file.
func (b *backupTaker) download(ctx context.Context) (size int64, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+b.addr+backupPath, nil)
	if err != nil {
		return 0, err
	}
	response, err := b.client.Do(request)
	if err != nil {
		return 0, err
	}
	defer func() { _ = response.Body.Close() }() // A failed close loses nothing.
	if response.StatusCode != http.StatusOK {
		return 0, &statusError{operation: "GET " + backupPath, status: response.StatusCode}
	}
	file, err := os.Create(b.file)
	if err != nil {
		return 0, fmt.Errorf("write backup: %w", err)
	}
	size, err = io.Copy(file, response.Body)
	if err = errors.Join(err, file.Close()); err != nil {
		return 0, fmt.Errorf("read backup: %w", err)
	}
	return size, nil
}
