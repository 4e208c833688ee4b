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

// An admin's query reaches the node that it is about; invalid queries are refused.
func TestQuestionsAboutNodes(t *testing.T) {
	t.Parallel()
	g := newGuarded(t, config.AuthEnforce)
	_, admin := g.issue(model.RoleAdmin, time.Hour)
	var node string
	var asked diagnosis.Question
	g.node.Inspect = func(_ context.Context, name string, question diagnosis.Question) ([]byte, error) {
		node, asked = name, question
		return []byte(`{"node":"n","level":"debug"}`), nil
	}
	const level, profiles, report = "/api/v1/cluster/log-level", "/api/v1/cluster/profiles/", "/api/v1/cluster/report"
	for _, tt := range []struct {
		method, path, body string
		// refused is the field that the answer names, "" where it is taken.
		refused, node string
		question      diagnosis.Question
	}{
		{"POST", level, `{"level":"debug"}`, "", "", diagnosis.Question{Topic: "log-level", Level: "debug", Duration: 10 * time.Minute}},
		{"POST", level, `{"level":"warn","for":"1h","node":"n2"}`, "", "n2", diagnosis.Question{Topic: "log-level", Level: "warn", Duration: time.Hour}},
		{"POST", level, "\ufeff" + `{"level":"default"}` + "\r\n", "", "", diagnosis.Question{Topic: "log-level", Duration: 10 * time.Minute}},
		{"POST", level, `{"level":"loud"}`, "level", "", diagnosis.Question{}},
		{"POST", level, ``, "level", "", diagnosis.Question{}},
		{"POST", level, `{"level":"debug","for":"25h"}`, "for", "", diagnosis.Question{}},
		{"POST", level, `{"level":"debug","for":"soon"}`, "for", "", diagnosis.Question{}},
		{"POST", level, `{"level":"debug","forever":true}`, "forever", "", diagnosis.Question{}},
		{"GET", profiles + "cpu?seconds=30&node=n3", "", "", "n3", diagnosis.Question{Topic: "profile", Profile: "cpu", Duration: 30 * time.Second}},
		{"GET", profiles + "cmdline", "", "cmdline", "", diagnosis.Question{}},
		{"GET", profiles + "cpu?seconds=61", "", "seconds", "", diagnosis.Question{}},
		{"GET", report, "", "", "", diagnosis.Question{Topic: "report", Duration: 5 * time.Second}},
		{"GET", report + "?seconds=-1", "", "seconds", "", diagnosis.Question{}},
	} {
		node, asked = "", diagnosis.Question{}
		ctx := g.call(tt.method, tt.path, "Bearer "+admin, nearby, tt.body)
		status, answer := ctx.Response.StatusCode(), string(ctx.Response.Body())
		if tt.refused != "" && (status != 400 || !strings.Contains(answer, tt.refused)) || tt.refused == "" && status != 200 {
			t.Errorf("%s %s %s: status %d: %s", tt.method, tt.path, tt.body, status, answer)
		}
		if diff := cmp.Diff(tt.question, asked); diff != "" || node != tt.node {
			t.Errorf("%s %s %s: asked %q, want %q (-want +got):\n%s", tt.method, tt.path, tt.body, node, tt.node, diff)
		}
	}
}
