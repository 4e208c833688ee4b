package httpapi

import (
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
)

// Fault: a grant for a misspelled issuer or token was answered like any other, and gave nobody a
// role.
// Expected: it is stored, with a warning.
func TestGrantsForNobodyAreTold(t *testing.T) {
	t.Parallel()
	g, _ := newBelieving(t, config.AuthEnforce)
	admin, token := g.issue(model.RoleAdmin, time.Hour)
	for who, want := range map[string]string{
		`"principal":"corp:ann"`:                      "",
		`"group":"corp:staff"`:                        "",
		`"principal":"cert:ci"`:                       "",
		`"principal":"` + admin.Principal() + `"`:     "",
		`"principal":"Corp:ann"`:                      "auth.issuers; known: corp",
		`"principal":"https://login.example.com:ann"`: "auth.issuers; known: corp",
		`"group":"cert:staff"`:                        "auth.issuers; known: corp",
		`"principal":"group:corp:staff"`:              "group/ISSUER:GROUP",
		`"principal":"token:ci"`:                      "no token has this ID",
	} {
		response := &g.call("POST", "/api/v1/access/grants", "Bearer "+token, nearby, `{"role":"viewer",`+who+`}`).Response
		got := string(response.Header.Peek(web.HeaderWarning))
		if response.StatusCode() != 200 || !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: status %d, warning %q, want %q", who, response.StatusCode(), got, want)
		}
	}
}
