package client

import "context"

// DoInProject is like Do, but sends the request for the given project instead of the client's own, unless project is
// empty. dryRun says that the request changes nothing, so that a failure is never reported as an unknown outcome.
func (c *Client) DoInProject(ctx context.Context, r Request, project string, dryRun bool) (*Response, error) {
	if project != "" {
		r.Header.Set(projectHeader, project)
	}
	r.onlyReads = dryRun
	return c.Do(ctx, r)
}
