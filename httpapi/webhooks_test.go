package httpapi

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/observe/diagnosis"
	"github.com/oprc/oprc-pm/model"
)

// TestLeaderIsAskedAboutWebhooks: every node asks the leader, because only the leader sends
// webhooks.
func TestLeaderIsAskedAboutWebhooks(t *testing.T) {
	t.Parallel()
	g := newGuarded(t, config.AuthEnforce)
	_, operator := g.issue(model.RoleOperator, time.Hour)
	for _, tt := range []struct {
		method, path, answer string
		question             diagnosis.Question
	}{
		{"GET", "/api/v1/webhooks", `[{"name":"pager"}]`, diagnosis.Question{Topic: "webhooks"}},
		{"POST", "/api/v1/webhooks/pager/test", `{"name":"pager","delivered":true}`, diagnosis.Question{Topic: "webhook-test", Webhook: "pager"}},
	} {
		var node string
		var asked diagnosis.Question
		g.node.Inspect = func(_ context.Context, name string, question diagnosis.Question) ([]byte, error) {
			node, asked = name, question
			return []byte(tt.answer), nil
		}
		ctx := g.call(tt.method, tt.path, "Bearer "+operator, nearby, "")
		if status, answer := ctx.Response.StatusCode(), string(ctx.Response.Body()); status != 200 || strings.TrimSpace(answer) != tt.answer {
			t.Errorf("%s %s: status %d: %s", tt.method, tt.path, status, answer)
		}
		if diff := cmp.Diff(tt.question, asked); diff != "" || node != g.store.Status().LeaderID {
			t.Errorf("%s %s: asked %q (-want +got):\n%s", tt.method, tt.path, node, diff)
		}
	}
}
