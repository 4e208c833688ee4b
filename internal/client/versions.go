package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"

	"github.com/oprc/oprc-pm/model"
)

// ListVersions reads the kept versions of a package, the newest first.
func (c *Client) ListVersions(ctx context.Context, pkg string, query url.Values) ([]model.VersionStatus, error) {
	return Get[[]model.VersionStatus](ctx, c, APIPath(Packages, pkg, "versions"), query)
}

// GetVersion reads a version of a package.
func (c *Client) GetVersion(ctx context.Context, pkg, version string) (model.Package, error) {
	return Get[model.Package](ctx, c, APIPath(Packages, pkg, "versions", version), nil)
}

// Promote pins deployments of a package to a version. It also returns the log index of the write.
func (c *Client) Promote(ctx context.Context, pkg string, p model.Promotion, allowed model.Allowed, dryRun bool) (result model.PromotionResult, index uint64, _ error) {
	body, err := json.Marshal(p)
	if err != nil {
		return result, 0, fmt.Errorf("encode request: %w", err)
	}
	r := Request{Method: http.MethodPost, Path: APIPath(Packages, pkg, "promote"), Body: body, Query: url.Values{"allow": allowed}}
	if dryRun {
		r.Query.Set("dry_run", "true")
	}
	response, err := c.DoInProject(ctx, r, "", dryRun)
	if err != nil {
		return result, 0, err
	}
	err = response.Decode(&result)
	return result, MetaOf(response.Header).Index, err
}

type noReleasesKey struct{}

// WithoutReleases returns a context whose requests can't change protected deployments or clusters, whatever the
// client's token allows.
func WithoutReleases(ctx context.Context) context.Context {
	return context.WithValue(ctx, noReleasesKey{}, true)
}
