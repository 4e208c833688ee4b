// Package documents serves the routes that read and write what users declare: packages, deployments
// and runtime states, one at a time or by apply, with their dry runs and rehearsals.
package documents

import (
	"sync"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
)

// Handlers holds the state that this package's routes share.
type Handlers struct {
	// AnswerMethods responds to GET of a deployment with ?view=methods. Package classes implements it.
	AnswerMethods func(rq web.Request, key string) error
	// rehearsing is held while this node runs a rehearsal.
	rehearsing sync.Mutex
}
