package show

import (
	"encoding/json"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
)

// setSelector narrows a group to the clusters whose labels fit a selector of Kubernetes. An empty
// selector fits all.
func (g *targetGroup) setSelector(text string) (err error) {
	switch {
	case text == "":
		return nil
	case g.kind.Collection == client.Packages:
		return cli.Usagef("packages have no labels; --tag selects them by their tags")
	case g.kind.Collection != client.Clusters:
		return cli.Usagef("--selector does not apply to %s: only clusters have labels", g.kind.Name)
	case len(g.names) > 0:
		return cli.Usagef("give names or --selector, not both")
	}
	if g.selector, err = labels.Parse(text); err != nil {
		return cli.Usagef("--selector: %v", err)
	}
	return nil
}

// unselected reports whether the group's selector leaves a document out.
func (g *targetGroup) unselected(raw json.RawMessage) bool {
	if g.selector == nil {
		return false
	}
	var document struct {
		Labels labels.Set `json:"labels"`
	}
	return json.Unmarshal(raw, &document) != nil || !g.selector.Matches(document.Labels)
}
