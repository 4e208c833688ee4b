package apply

import (
	"context"
	"fmt"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// ForeignError means that a deployment belongs to another package.
type ForeignError struct{ Owner string }

func (e *ForeignError) Error() string { return "belongs to package " + e.Owner }

// DeleteOwn deletes a deployment only if it still belongs to pkg. Otherwise it returns a
// ForeignError.
func DeleteOwn(ctx context.Context, c *client.Client, key, pkg string, o client.WriteOptions) (client.WriteResult, error) {
	const attempts = 10
	for attempt := 1; ; attempt++ {
		raw, meta, err := c.GetRaw(ctx, client.APIPath(client.Deployments, key), nil)
		if err != nil {
			return client.WriteResult{}, err
		}
		present, err := model.ParseDeployment(raw)
		if err != nil {
			return client.WriteResult{}, fmt.Errorf("read deployment/%s: %w", key, err)
		}
		if present.PackageName != pkg {
			return client.WriteResult{}, &ForeignError{present.PackageName}
		}
		// Status updates also change the version, so a retry may be needed.
		o.IfMatch = meta.ResourceVersion
		result, err := c.DeleteDeployment(ctx, key, o)
		if model.CodeOf(err) != model.CodeFailedPrecondition || attempt == attempts {
			return result, err
		}
	}
}
