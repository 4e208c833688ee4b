package watch

import (
	"strings"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/storage"
)

// watchView holds a stream's display options, apart from its kinds.
type watchView struct {
	// summaries sends deployments as summaries.
	summaries bool
	// deployment, if not empty, is the only deployment whose units and revisions are sent.
	deployment string
}

// askedView reads ?view= and ?deployment=.
func askedView(rq web.Request) (watchView, error) {
	view, err := rq.QueryView(web.ViewFull, web.ViewSummary)
	if err != nil {
		return watchView{}, err
	}
	deployment, err := rq.QueryName("deployment")
	return watchView{summaries: view == web.ViewSummary, deployment: deployment}, err
}

// wants reports whether an event belongs in the stream, apart from the check of its kind.
func (v watchView) wants(e storage.Event) bool {
	if v.deployment == "" || e.Kind != storage.KindUnit && e.Kind != storage.KindRevision {
		return true
	}
	rest, ours := strings.CutPrefix(e.Key, v.deployment)
	return ours && strings.HasPrefix(rest, "/")
}

// shortens reports whether the stream sends an event in its short form.
func (v watchView) shortens(e storage.Event) bool {
	return v.summaries && e.Kind == storage.KindDeployment && e.Document != nil
}
