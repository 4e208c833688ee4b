package guard

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/fjall"
	"github.com/oprc/oprc-pm/internal/objects/guarded"
	"github.com/oprc/oprc-pm/internal/objects/shardfiles"
	"github.com/oprc/oprc-pm/internal/wait"
)

const (
	// workerIdle is how long the worker stays alive while it is idle. The worker is the process that serves the
	// objects, as a child of the guard (the data grid's sidecar). While it waits, it keeps its index of object keys,
	// which the next page of a listing needs.
	workerIdle = 30 * time.Second
	// indexBudget limits the memory for the worker's index of keys, in bytes. It is enough for the keys in two full
	// journals (the data grid's write-ahead logs).
	indexBudget = 96 << 20
	// snapshotMinFreeBytes applies if a node disconnects while it reads a snapshot of the objects. The guard keeps the
	// snapshot for that node only if the volume has at least this much free space. On a small volume, a quarter of the
	// used space is enough.
	snapshotMinFreeBytes = 1 << 30
)

// RunWorker is the main function of the worker process. It serves the objects below dir until it is idle, or ctx ends.
// The end of ctx must mean that the data grid has stopped. memory is how many bytes of memory the process may use.
func RunWorker(ctx context.Context, dir string, memory int64, listener net.Listener) {
	server := guarded.NewServer(source{shardfiles.NewVolume(dir, int(min(indexBudget, memory/2))), dir})
	var serving sync.WaitGroup
	defer serving.Wait()
	defer server.Close()
	defer listener.Close()
	serving.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			serving.Go(func() { server.Serve(conn) })
		}
	})
	for server.IdleTime() < workerIdle && wait.For(ctx, workerIdle-server.IdleTime()) {
	}
	if ctx.Err() != nil {
		server.FinishLastReads()
	}
}

// mayRead reports whether this process has the permission to read the files of all shards below dir. Some of those
// files are readable only by the user that the data grid runs as.
func mayRead(dir string) bool {
	journals, err := findJournals(dir)
	return !errors.Is(err, fs.ErrPermission) && !slices.ContainsFunc(journals, func(journal string) bool { return fjall.IsAccessDenied(filepath.Dir(journal)) })
}

// source implements guarded.Source for the data grid in the guard's own pod.
type source struct {
	*shardfiles.Volume
	dir string
}

// Open implements guarded.Source.
func (source) Open(ctx context.Context, of guarded.Shard) (objects.Shard, error) {
	return kube.OpenLocalShard(ctx, of.Port, kube.Shard{Collection: of.Collection, Partition: of.Partition})
}

// IsLowOnSpace implements guarded.Source.
func (s source) IsLowOnSpace() bool {
	space, err := SpaceOf(s.dir)
	return err == nil && space.Free < min(snapshotMinFreeBytes, space.Used/4)
}
