// Package plans asks a server what a change would do, and why.
package plans

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// OneOfEachGroup returns one plan, the first, for each group of deployments that share a rollout. It leaves out the
// plans of deployments that are in no group.
func OneOfEachGroup(all []model.Plan) (first []model.Plan) {
	for _, d := range all {
		if d.Group != nil && !slices.ContainsFunc(first, func(other model.Plan) bool { return d.Group.Is(other.Group) }) {
			first = append(first, d)
		}
	}
	return first
}

// OfRollback returns what a rollback to a revision would do; 0 means the last good one.
func OfRollback(ctx context.Context, c *client.Client, key string, revision uint64, allowed ...string) (none model.Plan, _ error) {
	body, err := json.Marshal(model.Rollback{Revision: revision})
	if err != nil {
		return none, fmt.Errorf("encode request: %w", err)
	}
	return client.DoAndDecode[model.Plan](ctx, c, client.Request{
		Method: http.MethodPost, Path: client.APIPath(client.Deployments, key, "rollback"), Query: url.Values{"dry_run": {"true"}, "allow": allowed}, Body: body,
	})
}

// Get reads where a stored deployment should run now, and why.
func Get(ctx context.Context, c *client.Client, key string) (model.Plan, error) {
	return client.Get[model.Plan](ctx, c, client.APIPath(client.Deployments, key, "plan"), nil)
}
