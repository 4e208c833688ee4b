package httpapi

import (
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
)

// A text is refused for each kind that the caller may not change, based on the role that the kind
// requires.
func TestApplyTakesTheRoleOfEachKind(t *testing.T) {
	t.Parallel()
	g := newGuarded(t, config.AuthEnforce)
	const pkg, cluster = `{"name":"x","classes":[]}`, `{"name":"c","base_url":"http://127.0.0.1:1"}`
	for _, c := range []struct {
		role    model.Role
		text    string
		refused string
	}{
		{model.RoleViewer, pkg, "this needs the role developer, and "},
		{model.RoleViewer, cluster, "this needs the role developer, and "},
		{model.RoleDeveloper, pkg, ""},
		{model.RoleDeveloper, pkg + cluster, "the text describes clusters: this needs the role operator, and "},
		{model.RoleOperator, pkg + cluster, ""},
	} {
		_, token := g.issue(c.role, time.Hour)
		for _, query := range []string{"", "?dry_run=true"} {
			ctx := g.call("POST", "/api/v1/apply"+query, "Bearer "+token, nearby, c.text)
			got, body := ctx.Response.StatusCode(), string(ctx.Response.Body())
			// This server cannot make plans, and says so to whoever may ask for them.
			if c.refused == "" && got != 503 || c.refused != "" && (got != 403 || !strings.Contains(body, c.refused)) {
				t.Errorf("%s applies %s: status %d: %s", c.role, c.text, got, body)
			}
		}
	}
}
