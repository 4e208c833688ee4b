package backup

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/storage"
)

// Fault: The first of two destinations hangs as a dead share does, so that no timeout ends its calls.
// Expected: Each kind of work at the second one waits for one probe at most. The first one is used again on its return.
func TestASilentDestinationHoldsUpNoOther(t *testing.T) {
	inWorld(t, 1, 2, func(w *world) {
		first, err := w.request("s0")
		w.must(err)
		mounted := make(chan struct{})
		w.set(func() { w.fault = func(context.Context, string, string) error { <-mounted; return nil } })
		takes := func(what string, most time.Duration, work func()) {
			w.pass(silentFor)
			began := time.Now()
			work()
			if got := time.Since(began); got > most {
				w.Errorf("%s: got %v, want at most %v", what, got, most)
			}
		}
		takes("reading a backup", probeTimeout, func() {
			b, err := w.Find(w.Context(), "till", w.list("s0")[0].Folder(), first)
			w.must(err)
			export, err := w.VerifyAndOpen(w.Context(), b)
			w.must(err)
			w.must(export(w.Context(), io.Discard))
		})
		takes("a backup", time.Minute+probeTimeout, func() {
			if _, err := w.request("s0"); err == nil || !strings.Contains(err.Error(), "only at place-1; place-0: "+errSilent.Error()) {
				w.Errorf("got %v", err)
			}
		})
		takes("a publication", probeTimeout, func() {
			const sumOfNothing = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
			w.must(w.PutPublicationFile(w.Context(), "till", &storage.Publication{Sum: sumOfNothing}, nil, func(string) {}))
		})
		close(mounted)
		w.pass(silentFor)
		_, err = w.request("s0")
		w.must(err)
		w.holds("s0", "100r 100r 100r")
	})
}
