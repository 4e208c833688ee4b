package guard

import (
	"archive/zip"
	"cmp"
	"context"
	"io"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/oprc/oprc-pm/internal/objects/guarded"
)

// TestMain makes the test's program a worker if it gets the arguments work and DIR.
func TestMain(m *testing.M) {
	if len(os.Args) != 3 || os.Args[1] != "work" {
		os.Exit(m.Run())
	}
	if listener, err := net.FileListener(os.Stdin); err == nil {
		ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
		defer stop()
		RunWorker(ctx, os.Args[2], 1<<30, listener)
	}
}

// Fault: The worker is killed after it has served a page.
// Expected: The next request starts another one.
func TestAWorkerServesTheFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	volume, errOpen := zip.OpenReader("../../objects/shardfiles/testdata/volume.zip")
	port, errListen := net.Listen("tcp", "127.0.0.1:0")
	if err := cmp.Or(errOpen, errListen, os.CopyFS(dir, volume), volume.Close()); err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	defer running.Wait()
	// A listing asks the data grid only whether the shard is open.
	grid := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, call grpc.ServerStream) error { return call.SendMsg(&emptypb.Empty{}) }))
	defer grid.Stop()
	running.Go(func() { _ = grid.Serve(port) })

	w := &worker{Config: Config{Logger: slog.New(slog.DiscardHandler), WorkerCommand: []string{os.Args[0], "work", dir}}}
	for range 2 {
		ctx, kill := context.WithTimeout(t.Context(), time.Minute)
		dial := func(context.Context) (io.ReadWriteCloser, error) {
			near, far := net.Pipe()
			running.Go(func() { defer far.Close(); w.relay(ctx, far) })
			return near, nil
		}
		conn, _ := dial(ctx)
		node := guarded.Connect(conn, guarded.Config{Redial: dial, OnSlow: func() {}})
		page, err := node.List(ctx, guarded.Shard{Folder: dir + "/0", Port: int64(port.Addr().(*net.TCPAddr).Port)}, guarded.Span{Prefix: "o3"}, 2)
		if err != nil || len(page) != 2 || page[0].ID != "o30" { // o3 is deleted
			t.Errorf("got %v, %v", page, err)
		}
		node.Close()
		kill()
		w.waiting.Wait()
	}
}
