package agent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/internal/wait"
)

const (
	// surveyInterval is how often the cache reads which WebAssembly modules the site's Kubernetes Deployments refer to.
	surveyInterval = time.Minute
	// keepUnused is how long a module stays in the cache after a Deployment last referred to it or the leader last
	// asked for it. A new module arrives before its Deployment exists, and a rollback may need the old module.
	keepUnused = time.Hour
	// keepUnusedIfFull replaces keepUnused while the disk has no room for a module.
	keepUnusedIfFull = 2 * surveyInterval
	// abandonDownloadAfter is how long a download goes on after the leader's last request for the module, if no
	// Deployment refers to the module. The leader asks every half minute for as long as it needs a module.
	abandonDownloadAfter = 2 * time.Minute
	// verifyInterval is how often the modules in use are hashed to detect damage. Damage must be found early, because a
	// module can be fetched again only while the site is online.
	verifyInterval = 24 * time.Hour
	// partSuffix is the file name suffix of a partly downloaded module.
	partSuffix = ".part"
)

// downloader appends the rest of a module to a file, and reports its progress.
type downloader func(ctx context.Context, id string, part *os.File, progress func(percent int)) error

// cache keeps the modules of a site, and serves them to its data grids.
type cache struct {
	dir      string
	folder   modules.Folder
	download downloader
	logger   *slog.Logger
	wake     chan struct{}

	// mu guards the maps, whose keys are the ids of modules.
	mu sync.Mutex
	// used says when a module was last referred to by a Deployment, or requested. missing holds the modules that still
	// have to be fetched.
	used    map[string]time.Time
	missing map[string]tunnel.Module
}

func openCache(dir string, download downloader, logger *slog.Logger) (*cache, error) {
	dir = filepath.Join(dir, "modules")
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return nil, fmt.Errorf("create the cache of modules: %w", err)
	}
	return &cache{
		dir: dir, folder: modules.NewFolder(dir), download: download, logger: logger, wake: make(chan struct{}, 1),
		used: map[string]time.Time{}, missing: map[string]tunnel.Module{},
	}, nil
}

// want marks a module as used, and reports whether the cache has an intact copy. If not, it schedules a download, and
// returns the download's state.
func (c *cache) want(id string) (state tunnel.Module, whole bool) {
	whole = c.folder.Has(id)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.used[id] = time.Now()
	state, known := c.missing[id]
	if !whole && !known {
		c.missing[id] = state
		wait.Wake(c.wake)
	}
	return state, whole
}

// ServeHTTP serves the modules that are in the cache. Any pod may call it, so a request never triggers the download of
// a module that the site has not had before.
func (c *cache) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	id := strings.TrimPrefix(r.URL.Path, tunnel.CachePath)
	file, _, err := c.folder.Open(id)
	if errors.Is(err, modules.ErrDamaged) {
		c.want(id)
	}
	if err != nil {
		http.Error(w, "the agent does not have this module", http.StatusNotFound)
		return
	}
	defer func() { _ = file.Close() }()
	w.Header().Set("Content-Type", "application/wasm")
	http.ServeContent(w, r, "", time.Time{}, file)
}

// run fetches the missing and the damaged modules, one at a time, and removes the unused ones.
func (c *cache) run(ctx context.Context, survey func(context.Context) (kube.NamespaceSummary, error)) {
	var verified time.Time
	for retries, keep := 0, keepUnused; ctx.Err() == nil; {
		found, err := survey(ctx)
		if err == nil {
			verify := time.Since(verified) > verifyInterval
			if c.wantAll(found.Modules, verify); verify {
				verified = time.Now()
			}
			c.keepOnly(found.Modules, keep)
		}
		pause, failure := surveyInterval, c.fetchMissing(ctx, found.Modules)
		if keep = keepUnused; errors.Is(failure, syscall.ENOSPC) || errors.Is(failure, syscall.EDQUOT) {
			keep = keepUnusedIfFull
		}
		if failure == nil && err == nil {
			retries = 0
		} else {
			pause, retries = wait.Backoff(retries, time.Second, maxPause), retries+1
		}
		select {
		case <-time.After(pause):
		case <-c.wake:
		case <-ctx.Done():
		}
	}
}

// wantAll schedules a download for each of the modules that has no file. With verify, it also does so for each module
// whose file is damaged.
func (c *cache) wantAll(ids []string, verify bool) {
	sizes, _ := c.folder.Sizes() // after an error, each module is checked
	for _, id := range ids {
		if _, there := sizes[id]; verify || !there {
			c.want(id)
		}
	}
}

// keepOnly removes the files and pending downloads of the modules that are not in named, and have been unused for
// longer than keep.
func (c *cache) keepOnly(named []string, keep time.Duration) {
	files, _ := os.ReadDir(c.dir) // the next survey tries again
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, id := range named {
		c.used[id] = time.Now()
	}
	for _, file := range files {
		id, _, _ := strings.Cut(file.Name(), ".")
		if at, known := c.used[id]; !known {
			c.used[id] = time.Now()
		} else if time.Since(at) > keep {
			_ = os.Remove(filepath.Join(c.dir, file.Name()))
		}
	}
	for id, at := range c.used {
		if time.Since(at) > keep {
			delete(c.used, id)
			delete(c.missing, id)
		}
	}
}

// fetchMissing tries once to download each missing module, and returns the errors.
func (c *cache) fetchMissing(ctx context.Context, named []string) (failures error) {
	c.mu.Lock()
	ids := slices.Collect(maps.Keys(c.missing))
	c.mu.Unlock()
	for _, id := range ids {
		isWanted := func() bool {
			c.mu.Lock()
			defer c.mu.Unlock()
			return slices.Contains(named, id) || time.Since(c.used[id]) < abandonDownloadAfter
		}
		switch err := c.fetch(ctx, id, isWanted); {
		case err == nil:
			c.logger.Info("fetched a module", "module", id)
		case isWanted():
			c.logger.Warn("cannot fetch a module, will retry", "module", id, "err", err)
			c.note(id, tunnel.Module{Failure: err.Error(), Unusable: errors.Is(err, errNoModule) || errors.As(err, new(*modules.MismatchError))})
			failures = errors.Join(failures, err)
			continue
		default:
			c.logger.Info("stopped fetching a module that nothing asks for", "module", id)
		}
		c.mu.Lock()
		delete(c.missing, id)
		c.mu.Unlock()
	}
	return failures
}

func (c *cache) note(id string, state tunnel.Module) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.missing[id] = state
}

// fetch downloads a module, resuming from its partial file, and stores it if its hash is right.
func (c *cache) fetch(ctx context.Context, id string, isWanted func() bool) error {
	if c.folder.Has(id) {
		return nil
	}
	part, err := os.OpenFile(filepath.Join(c.dir, id+partSuffix), os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = part.Close() }() // the hash finds a failed write
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	if err := c.download(ctx, id, part, func(percent int) {
		if c.note(id, tunnel.Module{Percent: percent}); !isWanted() {
			stop()
		}
	}); err != nil {
		return err
	}
	_, err = c.folder.Put(id, io.NewSectionReader(part, 0, modules.MaxSize))
	if err != nil && !errors.As(err, new(*modules.MismatchError)) {
		return err // a full disk must not cost the download again
	}
	return errors.Join(err, os.Remove(part.Name()))
}
