package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/backup"
	"github.com/oprc/oprc-pm/storage/memory"
)

const (
	// manyPackages of manyBytes each are more than a command may keep in memory.
	manyPackages, manyBytes = 350, 40 << 10
	// mayHold is what a command may hold of it, in bytes.
	mayHold = 12 << 20
)

// heapWatch tracks the peak live heap. Each sample costs a garbage collection.
type heapWatch struct {
	calls      int
	base, most uint64
}

func (h *heapWatch) look(every int) {
	if h.calls++; h.calls%every != 0 {
		return
	}
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	if h.base == 0 {
		h.base = stats.HeapAlloc
	}
	h.most = max(h.most, stats.HeapAlloc)
}

// TestCommandsHoldAPageNotEverything runs the commands that read or write all documents, against a
// server that keeps none in memory. It is not parallel, because all tests share the heap.
func TestCommandsHoldAPageNotEverything(t *testing.T) {
	rest := `","version":null,"metadata":{"author":null,"description":"` + strings.Repeat("x", manyBytes) + `","tags":[]},"dependencies":[],"classes":[],"functions":[]`
	line := func(i int) string { return fmt.Sprintf(`"name":"p%05d`, i) + rest }
	dir := t.TempDir()
	saved := filepath.Join(dir, "all.backup")
	writeBackup(t, saved, line)
	var heap *heapWatch
	mux := http.NewServeMux()
	mux.HandleFunc("GET /api/v1/packages", func(w http.ResponseWriter, r *http.Request) {
		heap.look(1)
		from, _ := strconv.Atoi(r.URL.Query().Get("cursor"))
		limit, _ := strconv.Atoi(r.URL.Query().Get("limit"))
		until := min(from+limit, manyPackages)
		if until < manyPackages {
			w.Header().Set("Link", fmt.Sprintf(`</api/v1/packages?cursor=%d>; rel="next"`, until))
		}
		separator := "["
		for i := from; i < until; i++ {
			_, _ = fmt.Fprintf(w, "%s{%s}", separator, line(i))
			separator = ","
		}
		_, _ = io.WriteString(w, "]")
	})
	mux.HandleFunc("POST /api/v1/apply", func(w http.ResponseWriter, r *http.Request) {
		heap.look(1)
		_, _ = io.Copy(io.Discard, r.Body)
		_, _ = io.WriteString(w, `{"things":[{"kind":"package","name":"p00000","outcome":"unchanged"}]}`)
	})
	mux.HandleFunc("GET /api/v1/cluster/snapshot", func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, saved) })
	server := httptest.NewServer(mux)
	defer server.Close()

	all := filepath.Join(dir, "all.yaml")
	for _, command := range []string{
		"get packages -o yaml", "export -f " + all, "diff -f " + all, "import --prune -f " + all,
	} {
		heap = &heapWatch{}
		heap.look(1)
		code := run(context.Background(), strings.Fields(command), strings.NewReader(""), cli.WriterFunc(func(b []byte) (int, error) {
			heap.look(20)
			return len(b), nil
		}), os.Stderr, []string{"OPRC_SERVER=" + server.URL})
		heap.look(1)
		held := int64(heap.most) - int64(heap.base)
		t.Logf("%s: held %d of %d KiB", command, held>>10, manyPackages*manyBytes>>10)
		if code != cli.ExitOK || held > mayHold {
			t.Errorf("%s: exit code %d, and it held more than %d KiB", command, code, mayHold>>10)
		}
	}
}

// writeBackup writes a backup of the packages that line gives.
func writeBackup(t *testing.T, path string, line func(int) string) {
	t.Helper()
	tree := memory.NewTree()
	for i := range manyPackages {
		name := fmt.Sprintf("p%05d", i)
		if err := tree.Put(storage.PackageKey(name), storage.BuildDocument(storage.Stamp{ResourceVersion: 1}, nil, []byte(line(i)))); err != nil {
			t.Fatal(err)
		}
	}
	file, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := backup.Write(t.Context(), file, backup.Header{Format: 1, Index: 1}, tree); err != nil {
		t.Fatal(err)
	}
	if err := file.Close(); err != nil {
		t.Fatal(err)
	}
}
