package watch

import (
	"strings"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/storage"
)

// watchView holds the options that shape a stream's output, other than the filter by kind of document.
type watchView struct {
	// summaries is true if deployments are sent as summaries instead of whole documents.
	summaries bool
	// deployment, if not empty, is the only deployment whose units and revisions are sent.
	deployment string
}

// requestedView reads ?view= and ?deployment=.
func requestedView(rq web.Request) (watchView, error) {
	view, err := rq.QueryView(web.ViewFull, web.ViewSummary)
	if err != nil {
		return watchView{}, err
	}
	deployment, err := rq.QueryName("deployment")
	return watchView{summaries: view == web.ViewSummary, deployment: deployment}, err
}

// wants reports whether an event passes the view's filter by deployment. It does not apply the filter by kind of
// document.
func (v watchView) wants(e storage.Event) bool {
	if v.deployment == "" || e.Kind != storage.KindUnit && e.Kind != storage.KindRevision {
		return true
	}
	rest, ours := strings.CutPrefix(e.Key, v.deployment)
	return ours && strings.HasPrefix(rest, "/")
}

// shortens reports whether the stream replaces the event's document with a summary.
func (v watchView) shortens(e storage.Event) bool {
	return v.summaries && e.Kind == storage.KindDeployment && e.Document != nil
}
