package client

import "context"

// DoInProject is Do for a request whose project, if not empty, overrides that of the client. dryRun says that the
// request changes nothing, so that its outcome is never unknown.
func (c *Client) DoInProject(ctx context.Context, r Request, project string, dryRun bool) (*Response, error) {
	if project != "" {
		r.Header.Set(projectHeader, project)
	}
	r.onlyReads = dryRun
	return c.Do(ctx, r)
}
