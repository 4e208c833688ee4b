// Package documents serves the routes that write what users declare: packages, deployments and runtime states.
// They are written one at a time, or many at once with apply. It also serves dry runs, and rehearsals, which simulate
// the rollout of a change.
package documents

import (
	"sync"
)

// Handlers holds the state that this package's routes share.
type Handlers struct {
	// rehearsing is held while this node runs a rehearsal (a simulated rollout), so that only one runs at a time.
	rehearsing sync.Mutex
}
