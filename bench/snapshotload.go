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
	return errors.Join(
		CheckRange("number of nodes", o.Nodes, 1, 9), CheckRange("number of packages", o.Packages, max(1, o.Puts.Clients), 10_000_000-1),
		CheckRange("number of turns", o.Turns, 1, 1000), o.Puts.Validate(), validSize(o.Bytes))
}

// Describe implements Experiment.
func (o SnapshotOptions) Describe() Run {
	return newRun("snapshot under load, "+CountText(o.Nodes, "node")+", "+CountText(o.Packages, "package"), o.Puts, o.Turns,
		SettingsOf(map[string]any{"nodes": o.Nodes, "packages": o.Packages, "document_bytes": o.Bytes}))
}

// Measure compares puts during continuous backups of the leader with puts alone. Every backup must
// be intact, hold every package, and include all writes that were acknowledged before it was
// requested.
func (o SnapshotOptions) Measure(ctx context.Context, x *Trial) error {
	p, err := x.startFilled(ctx, o.Nodes, o.Packages, o.Bytes)
	if err != nil {
		return err
	}
	leader, err := p.leader(ctx, x.Host.Timeout())
	if err != nil {
		return err
	}
	taker := &backupTaker{
		host: x.Host, addr: leader.ready.HTTPAddr, file: filepath.Join(x.Dir, "backup"), packages: o.Packages,
		client: &http.Client{Transport: &http.Transport{}},
	}
	defer taker.client.CloseIdleConnections()
	alone := x.record(p.puts("puts alone", o.Puts.Clients), o.Puts)
	under := x.record(p.puts("puts under backups", o.Puts.Clients), o.Puts)
	under.during = taker.during
	if err := takeTurns(ctx, o.Turns, alone, under); err != nil {
		return err
	}
	x.AddMedian(Figure{Name: "puts lost to backups", Unit: "%", Note: "the leader is backed up without a pause"}, under.losses(alone))
	x.AddMedian(Figure{Name: "time of a backup", Unit: "s"}, taker.seconds)
	x.AddFigure(Figure{Name: "backups, each whole", Value: float64(len(taker.seconds)), Unit: "backups"})
	x.AddFigure(Figure{Name: "size of a backup", Value: float64(taker.size) / 1e6, Unit: "MB"})
	return p.verify(ctx)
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

// during takes backups while fn runs, at least one, and waits for the last.
func (b *backupTaker) during(ctx context.Context, fn func() error) error {
	return Alongside(ctx, func(running context.Context) error {
		for {
			if err := b.take(ctx); err != nil {
				return fmt.Errorf("take a backup: %w", err)
			}
			select {
			case <-running.Done():
				return nil
			default:
			}
		}
	}, fn)
}

// take takes a backup. The program itself verifies it, in a separate process that does not block
// the load.
func (b *backupTaker) take(ctx context.Context) error {
	oldest, err := b.host.AppliedIndex(ctx, b.addr)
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
		return Wrongf("GET "+backupPath, "inspect: %v: %s", err, Excerpt(stderr.Bytes()))
	}
	var header struct {
		Index     uint64         `json:"index"`
		Documents map[string]int `json:"documents"`
	}
	if err := json.Unmarshal(out, &header); err != nil {
		return Wrongf("GET "+backupPath, "inspect: %v: %s", err, Excerpt(out))
	}
	if header.Index < oldest || header.Documents["package"] != b.packages {
		return Wrongf("GET "+backupPath, "is of index %d with %d packages, want at least %d with %d",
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
