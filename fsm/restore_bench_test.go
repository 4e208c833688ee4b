package fsm

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/backup"
)

// benchDocuments is how many documents a restore replaces.
const benchDocuments = 100_000

// BenchmarkCommitRestore applies one entry that replaces 100,000 documents of 2 KiB; writes wait
// that long. Meanwhile a reader reads every millisecond. reads/max-ms is the duration of the
// slowest read, reads is the number of reads, and cpu-s is the CPU time, which a busy machine does
// not inflate.
func BenchmarkCommitRestore(b *testing.B) {
	file := benchBackup(b)
	for b.Loop() {
		b.StopTimer()
		f := openFSM(b, b.TempDir())
		index := fillPackages(b, f, 0, 1)
		commit := storage.CommitRestore{ID: "r", Sha256: sha256.Sum256(file), Force: true}
		for rest := file; len(rest) > 0; commit.Parts++ {
			n := min(len(rest), storage.RestorePartBytes)
			index++
			apply(b, f, logEntry(b, index, storage.StageRestore{ID: "r", Part: commit.Parts, Data: rest[:n]}))
			rest = rest[n:]
		}
		entry := logEntry(b, index+1, commit)
		stop, reads := readBeside(b, f)
		used := cpuTime(b)
		b.StartTimer()
		results := apply(b, f, entry)
		b.StopTimer()
		b.ReportMetric((cpuTime(b) - used).Seconds(), "cpu-s")
		close(stop)
		took := <-reads
		if r := results[0][0]; r.Outcome != storage.Updated {
			b.Fatalf("restore: %+v", r)
		}
		b.ReportMetric(float64(len(took)), "reads")
		b.ReportMetric(float64(slices.Max(took))/float64(time.Millisecond), "reads/max-ms")
		if err := f.Close(); err != nil {
			b.Fatal(err)
		}
		b.StartTimer()
	}
}

// cpuTime returns the CPU time that this process has used.
func cpuTime(b *testing.B) time.Duration {
	b.Helper()
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		b.Fatal(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

// readBeside reads one document again and again until stop closes, and then tells how
// long each read took.
func readBeside(b *testing.B, f *FSM) (stop chan struct{}, reads chan []time.Duration) {
	stop, reads = make(chan struct{}), make(chan []time.Duration, 1)
	key := storage.PackageKey("package-050000")
	go func() { // ends with stop
		var took []time.Duration
		tick := time.NewTicker(time.Millisecond)
		defer tick.Stop()
		for {
			begun := time.Now()
			_, err := f.View(func(r storage.Reader) error {
				_, err := r.Get(key)
				return err
			})
			if err != nil {
				b.Error(err)
			}
			took = append(took, time.Since(begun))
			select {
			case <-stop:
				reads <- took
				return
			case <-tick.C:
			}
		}
	}()
	return stop, reads
}

// fillPackages stores the documents and returns the index of the last entry.
func fillPackages(b *testing.B, f *FSM, version int, index uint64) uint64 {
	b.Helper()
	const perEntry = 100
	var entries []*raft.Log
	for i := 0; i < benchDocuments; i += perEntry {
		var proposals []storage.Proposal
		for k := range perEntry {
			c := benchPackage(b, fmt.Sprintf("package-%06d", i+k), version)
			proposals = append(proposals, storage.Proposal{Request: storage.Request{Command: c}, At: noon})
		}
		index++
		if entries = append(entries, packLog(b, index, 1, proposals...)); len(entries) == 10 {
			apply(b, f, entries...)
			entries = nil
		}
	}
	return index
}

// benchBackup is a backup of other documents under the same names, of an early index.
func benchBackup(b *testing.B) []byte {
	b.Helper()
	f := openFSM(b, b.TempDir())
	fillPackages(b, f, 1, 0)
	var file bytes.Buffer
	if _, err := f.View(func(r storage.Reader) error {
		file.Reset()
		_, err := backup.Write(b.Context(), &file, backup.Header{Index: 1, Term: 1, CreatedAt: noon}, r)
		return err
	}); err != nil {
		b.Fatal(err)
	}
	return file.Bytes()
}
