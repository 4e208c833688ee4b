package httpapi

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strings"
	"sync"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Values of ?view= for a deployment.
const (
	viewFull    = "full"
	viewSummary = "summary"
	viewYAML    = "yaml"
)

// summaryPages multiplies the page size for summaries, because a summary is a tenth of the size of
// a document.
const summaryPages = 20

// queryView reads ?view=, which is one of views; the first is the default.
func (rq request) queryView(views ...string) (string, error) {
	const name = "view"
	text, given, err := rq.query(name)
	if err != nil || !given || text == "" {
		return views[0], err
	}
	for _, view := range views {
		if text == view {
			return view, nil
		}
	}
	return "", invalidField(name, "query parameter %s must be %s, not %q", name, strings.Join(views, " or "), printable([]byte(text)))
}

// keptSummaries is the size of one cache generation; the cache holds at most two. It is somewhat
// more than the longest page of summaries.
const keptSummaries = 24_000

// summaryCache caches the summaries that lists and streams have returned. Building a summary
// decodes the whole document, and a list of ten thousand changes little between readers. A summary
// that goes unused while the cache fills twice is dropped.
type summaryCache struct {
	mu         sync.Mutex
	young, old map[[sha256.Size]byte][]byte
}

// of returns the summary of a stored deployment, as JSON. The caller must not modify it.
func (c *summaryCache) of(doc []byte) ([]byte, error) {
	sum := sha256.Sum256(doc)
	if summary := c.find(sum); summary != nil {
		return summary, nil
	}
	d, err := model.ParseDeployment(doc)
	if err != nil {
		return nil, fmt.Errorf("read deployment: %w", err)
	}
	summary, err := json.Marshal(d.Summary())
	if err == nil {
		c.keep(sum, summary)
	}
	return summary, err
}

func (c *summaryCache) find(sum [sha256.Size]byte) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	if summary := c.young[sum]; summary != nil {
		return summary
	}
	summary := c.old[sum]
	if summary != nil {
		c.put(sum, summary)
	}
	return summary
}

func (c *summaryCache) keep(sum [sha256.Size]byte, summary []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.put(sum, summary)
}

// put is called with mu held.
func (c *summaryCache) put(sum [sha256.Size]byte, summary []byte) {
	if c.young == nil || len(c.young) >= keptSummaries {
		c.young, c.old = map[[sha256.Size]byte][]byte{}, c.young
	}
	c.young[sum] = summary
}

// append renders an item of a list of summaries.
func (c *summaryCache) append(dst, doc []byte) ([]byte, error) {
	summary, err := c.of(doc)
	if err != nil {
		return nil, err
	}
	return append(append(dst, itemSeparator...), summary...), nil
}

// watchView holds a stream's display options, apart from its kinds.
type watchView struct {
	// summaries sends deployments as summaries.
	summaries bool
	// deployment, if not empty, is the only deployment whose units and revisions are sent.
	deployment string
}

// watchView reads ?view= and ?deployment=.
func (rq request) watchView() (watchView, error) {
	view, err := rq.queryView(viewFull, viewSummary)
	if err != nil {
		return watchView{}, err
	}
	deployment, err := rq.queryName("deployment")
	return watchView{summaries: view == viewSummary, deployment: deployment}, err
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
