// Package documents serves the routes that read and write what users declare: packages, deployments
// and runtime states, one at a time or by apply, with their dry runs and rehearsals.
package documents

import (
	"sync"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
)

// Room holds the state of these routes.
type Room struct {
	// AnswerMethods answers with the view "methods" of a deployment, which package classes knows.
	AnswerMethods func(rq web.Request, key string) error
	// rehearsing is held while this node runs a rehearsal.
	rehearsing sync.Mutex
}
