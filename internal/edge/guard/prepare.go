package guard

import (
	"cmp"
	"context"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// routerTimeout limits the wait for the Zenoh router, which the data grid needs at its start. The wait must end,
// because the data grid may be able to reach the router in a way that this process doesn't know.
const routerTimeout = 2 * time.Minute

// Prepare runs in an init container, before the data grid starts. With model.SyncAlways, it sets the sync flag (chattr
// +S) on the volume's folders and files; otherwise it clears the flag where it is not needed. It then waits until one
// of the Zenoh routers in peers accepts a connection. peers is the value of the data grid's variable OPRC_ZENOH_PEERS.
func Prepare(ctx context.Context, cfg Config, peers string) {
	if err := markAll(cfg.Dir, cfg.Sync == model.SyncAlways); err != nil {
		cfg.Logger.Warn("cannot mark all files; the guard syncs unmarked journals every second", "err", err)
	}
	// The data grid may write new table files, and a new list of them, as soon as it starts. That is before the sidecar
	// container first makes these lists durable, so do it now. Errors are ignored here, because the sidecar repeats the
	// call and reports them.
	journals, err := findJournals(cfg.Dir)
	_ = protectTableLists(cfg, journals)
	if err == nil && len(journals) == 0 {
		forgetDeliveries(cfg)
	}
	if err := awaitRouter(ctx, peers, (&net.Dialer{Timeout: 2 * time.Second}).DialContext); err != nil {
		cfg.Logger.Warn("no router answers; the data grid starts anyway", "err", err)
	}
}

// markAll sets or clears the sync flag on every folder and file below dir, and returns the first error. New files
// inherit the flag from their folder.
func markAll(dir string, synchronous bool) (first error) {
	_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error { // it returns no error
		if err == nil && (entry.IsDir() || entry.Type().IsRegular()) {
			err = withFile(path, func(f *os.File) error { return mark(f, synchronous) })
		}
		first = cmp.Or(first, err)
		return nil
	})
	return first
}

// withFile opens a file or a folder read-only, and calls use with it. Read access is enough to set the sync flag and to
// sync.
func withFile(path string, use func(*os.File) error) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return cmp.Or(use(f), f.Close())
}

// awaitRouter waits until one of the peers accepts a connection. A data grid exits if it starts before its router, and
// the restart backoff of Kubernetes then adds minutes.
func awaitRouter(ctx context.Context, peers string, dial func(ctx context.Context, network, addr string) (net.Conn, error)) (err error) {
	ctx, cancel := context.WithTimeout(ctx, routerTimeout)
	defer cancel()
	for {
		for peer := range strings.SplitSeq(peers, ",") {
			addr, isTCP := strings.CutPrefix(strings.TrimSpace(peer), "tcp/")
			if !isTCP {
				continue
			}
			if at := strings.IndexAny(addr, "?#"); at >= 0 { // the options of Zenoh follow
				addr = addr[:at]
			}
			var conn net.Conn
			if conn, err = dial(ctx, "tcp", addr); err == nil {
				return conn.Close()
			}
		}
		if err == nil || !wait.For(ctx, time.Second) {
			return err
		}
	}
}
