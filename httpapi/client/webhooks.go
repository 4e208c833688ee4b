package client

import (
	"context"
	"iter"

	"github.com/oprc/oprc-pm/model"
)

// Webhooks has the calls for the addresses that events are posted to. They are configured in the
// nodes' settings.
type Webhooks struct{ c *Client }

// List returns the status of each webhook, as the leader knows it.
func (s Webhooks) List(ctx context.Context) iter.Seq2[model.WebhookStatus, error] {
	return listUnpaged[model.WebhookStatus](ctx, s.c, read(nil, "webhooks"), nil)
}

// Test sends a test event to a webhook, and returns the result.
func (s Webhooks) Test(ctx context.Context, name string) (model.WebhookTest, error) {
	return get[model.WebhookTest](ctx, s.c, nonRetryable(nil, "webhooks", name, "test"), nil)
}
