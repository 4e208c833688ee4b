package httpapi

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
)

// unitLogs has one line for each unit: its id.
type unitLogs struct{ web.Kubernetes }

func (unitLogs) Logs(_ context.Context, units []model.UnitStatus, _ model.LogQuery) (logs model.Logs, _ error) {
	for _, u := range units {
		logs.Lines = append(logs.Lines, model.LogLine{Text: u.ID})
	}
	return logs, nil
}

func TestPodsAreForDevelopersOfTheProject(t *testing.T) {
	t.Parallel()
	w := newTenants(t, func(d *Deps) { d.Kubernetes = unitLogs{} })
	const own, foreign = "/api/v1/deployments/" + ownWord + "-d/", "/api/v1/deployments/" + foreignWord + "-d/"
	developer := w.developer[ownWord]
	if got := w.do(developer, "GET", own+"logs", "", 200); !strings.Contains(got, ownWord+"-u") {
		t.Errorf("got %s, want the line of the unit", got)
	}
	w.do(developer, "GET", own+"logs?tail=2001", "", 400)
	w.do(w.viewer[ownWord], "GET", own+"logs", "", 403)
	w.do(developer, "GET", foreign+"logs", "", 404)
	w.do(developer, "POST", foreign+"restart", "", 404)
	for _, method := range []string{"POST", "GET"} {
		w.do(w.viewer[ownWord], method, own+"restart-functions", "", 403)
		w.do(developer, method, foreign+"restart-functions", "", 404)
	}

	// A developer in one project who may view another one.
	_, token := w.issue(model.RoleViewer, time.Hour)
	developer = "Bearer " + token
	_, rest, _ := strings.Cut(w.do(developer, "GET", "/api/v1/session", "", 200), `"principal":"`)
	principal, _, _ := strings.Cut(rest, `"`)
	w.do(w.admin, "POST", "/api/v1/access/grants", `{"principal":"`+principal+`","role":"developer","project":"`+ownWord+`"}`, 200)
	w.do(developer, "GET", own+"logs", "", 200)
	w.do(developer, "GET", foreign+"units", "", 200)
	w.do(developer, "GET", foreign+"logs", "", 403)
	w.do(developer, "POST", foreign+"restart", "", 403)
	w.do(developer, "POST", foreign+"restart-functions", "", 403)
	w.do(developer, "GET", foreign+"restart-functions", "", 403)
}
