package web

import (
	"errors"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/internal/config"
)

// Config limits the resources that clients can use. Sizes are in bytes.
type Config struct {
	// API holds the user's settings, see internal/config.
	config.API
	// Auth decides what happens to unauthorized requests.
	Auth config.AuthMode
	// Legacy makes the API respond like the platform's legacy package manager, see documents/legacy.go.
	Legacy bool
	// StaticDir holds web pages that are served in place of the console, see httpapi/staticdir.go.
	StaticDir string
	// Gateway configures the platform's gateway, to which requests for objects are forwarded.
	Gateway config.Gateway
	// Scripts configures how scripts are built and where modules are stored.
	Scripts config.Scripts
	// Agents has the defaults for the agents of sites.
	Agents config.Agents
	// MaxRestoreBytes replaces MaxBodyBytes for the upload of a backup to restore.
	MaxRestoreBytes int
	// DeleteCascade is the default for ?cascade= when a package is deleted.
	DeleteCascade bool
	// ApplyDeployments is the default for ?apply_deployments=, which creates the deployments
	// embedded in a package.
	ApplyDeployments bool

	// ShutdownLinger is how long an idle connection stays open for another request while the server shuts
	// down.
	ShutdownLinger time.Duration
	// MaxWait is the longest time that a request may wait for a change with ?wait=.
	MaxWait time.Duration
	// MaxWaiters is how many requests may wait with ?wait= at once. Further requests get the current state immediately.
	// MaxWaiters is less than MaxInFlight, the limit on all concurrent requests, so that waiting requests cannot keep
	// all others out.
	MaxWaiters int
	// DefaultPageSize is how many items a list without ?limit returns; 0 means all.
	DefaultPageSize int
	// MaxPageSize is the largest number of items that a client gets with ?limit=.
	MaxPageSize int
	// ListChunkBytes is how much of a list is held in memory at once. A list that fits shows the state at a single log
	// index; a longer one is read and sent chunk by chunk.
	ListChunkBytes int
	// WatchHeartbeat is how often an idle watch stream sends a heartbeat with the log index that it has reached.
	WatchHeartbeat time.Duration
	// WatchWriteTimeout is how long a write to a watch stream may take. If the client does not read within that time,
	// the stream is closed.
	WatchWriteTimeout time.Duration
}

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	settings := config.DefaultConfig()
	return Config{
		API:               settings.Server.API,
		Auth:              settings.Auth.Mode,
		Gateway:           settings.Gateway,
		Scripts:           settings.Scripts,
		MaxRestoreBytes:   settings.Backup.MaxRestoreBytes,
		DeleteCascade:     settings.Packages.DeleteCascade,
		ApplyDeployments:  settings.Packages.ApplyDeployments,
		ShutdownLinger:    100 * time.Millisecond,
		MaxWait:           5 * time.Minute,
		MaxWaiters:        512,
		DefaultPageSize:   0,
		MaxPageSize:       1000,
		ListChunkBytes:    4 << 20,
		WatchHeartbeat:    15 * time.Second,
		WatchWriteTimeout: 10 * time.Second,
	}
}

// Validate returns all errors in c.
func (c Config) Validate() error {
	errs := []error{config.Check("", &c.API)}
	check := func(ok bool, name, must string) {
		if !ok {
			errs = append(errs, fmt.Errorf("%s must be %s", name, must))
		}
	}
	check(c.MaxWait > 0, "max_wait", "positive")
	check(c.MaxWaiters >= 0 && c.MaxWaiters < c.MaxInFlight, "max_waiters", "at least 0 and below max_in_flight")
	check(c.MaxPageSize >= 1, "max_page", "positive")
	check(c.DefaultPageSize >= 0 && c.DefaultPageSize <= c.MaxPageSize, "default_page", "at least 0 and at most max_page")
	check(c.ListChunkBytes >= 1, "list_chunk_bytes", "positive")
	check(c.WatchHeartbeat > 0, "watch_heartbeat", "positive")
	check(c.WatchWriteTimeout > 0, "watch_write_timeout", "positive")
	return errors.Join(errs...)
}
