package plans

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// Deletion describes what a deletion would take with it.
type Deletion struct {
	// Deployments are deleted with a package. Omitted counts those that are not listed.
	Deployments []string `json:"deployments"`
	Omitted     int      `json:"omitted"`
	// Units counts the units in Clusters that would be deleted, or forgotten with their cluster.
	Units    int      `json:"units"`
	Clusters []string `json:"clusters"`
	// Claims stay, with their objects.
	Claims  []string `json:"claims"`
	Message string   `json:"message"`
}

// noVersion is a version that no document has. A dry run ignores it. A node of an earlier release,
// which would delete in spite of dry_run, refuses the request for it.
const noVersion = `"9223372036854775807"`

// OfDeletion returns the effect of deleting a package, deployment or cluster. It changes nothing.
func OfDeletion(ctx context.Context, c *client.Client, collection, name string, cascade, force bool) (planned Deletion, err error) {
	query := url.Values{"dry_run": {"true"}}
	switch collection {
	case client.Packages:
		query.Set("cascade", strconv.FormatBool(cascade))
	case client.Clusters:
		query.Set("force", strconv.FormatBool(force))
	}
	planned, err = client.Answer[Deletion](ctx, c, client.Request{
		Method: http.MethodDelete, Path: client.Resource(collection, name), Query: query, Header: http.Header{"If-Match": {noVersion}},
	})
	if model.CodeOf(err) == model.CodeFailedPrecondition {
		return planned, fmt.Errorf("the node may run an older release, which has no dry run of a deletion; nothing was deleted: %w", err)
	}
	return planned, err
}
