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
	// workerIdle is how long a worker keeps its index for the next page of a listing.
	workerIdle = 30 * time.Second
	// indexBudget holds the keys of two full journals.
	indexBudget = 96 << 20
	// snapshotRoom is the free space below which no snapshot waits for an absent node.
	snapshotRoom = 1 << 30
)

// Work is the worker's process. It serves the objects below dir until it is idle, or ctx ends. memory is what it may use.
func Work(ctx context.Context, dir string, memory int64, listener net.Listener) {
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
	for server.Idle() < workerIdle && wait.For(ctx, workerIdle-server.Idle()) {
	}
}

// mayRead reports whether the guard may read all shards. Only the data grid's own user may read some of their files.
func mayRead(dir string) bool {
	journals, err := findJournals(dir)
	return !errors.Is(err, fs.ErrPermission) && !slices.ContainsFunc(journals, func(journal string) bool { return fjall.IsPrivate(filepath.Dir(journal)) })
}

// source is the data grid of the guard's pod.
type source struct {
	*shardfiles.Volume
	dir string
}

// Open implements guarded.Source.
func (source) Open(ctx context.Context, of guarded.Shard) (objects.Shard, error) {
	return kube.OpenLocalShard(ctx, of.Port, kube.Shard{Collection: of.Collection, Partition: of.Partition})
}

// LacksRoom implements guarded.Source.
func (s source) LacksRoom() bool {
	space, err := SpaceOf(s.dir)
	return err == nil && space.Free < min(snapshotRoom, space.Used/4)
}
