package plans

import (
	"context"
	"net/http"
	"net/url"
	"strconv"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// OfDeletion returns the effect of deleting a package, deployment or cluster. It changes nothing.
func OfDeletion(ctx context.Context, c *client.Client, collection, name string, cascade, force bool) (model.DeletionPlan, error) {
	query := url.Values{"dry_run": {"true"}}
	switch collection {
	case client.Packages:
		query.Set("cascade", strconv.FormatBool(cascade))
	case client.Clusters:
		query.Set("force", strconv.FormatBool(force))
	}
	return client.DoAndDecode[model.DeletionPlan](ctx, c, client.Request{Method: http.MethodDelete, Path: client.APIPath(collection, name), Query: query})
}
