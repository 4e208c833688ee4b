package kube

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestMissingRights asks an API server that lets a service account do all but one thing.
func TestMissingRights(t *testing.T) {
	t.Parallel()
	server, n := newAPIServer(t, "")
	server.refuse = func(r *http.Request) (int, object) {
		var question object
		if err := json.NewDecoder(r.Body).Decode(&question); err != nil {
			t.Errorf("%s: %v", r.URL.Path, err)
		}
		if strings.HasSuffix(r.URL.Path, "/selfsubjectreviews") {
			question["status"] = object{"userInfo": object{"username": "system:serviceaccount:control:pm"}}
			return http.StatusCreated, question
		}
		asked := member(member(question, "spec"), "resourceAttributes")
		forward := asked["resource"] == "pods" && asked["subresource"] == "portforward" && asked["verb"] == "create"
		question["status"] = object{"allowed": asked["namespace"] == "oaas" && !forward}
		return http.StatusCreated, question
	}
	missing, err := n.MissingPermissions(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(missing, []string{"create pods/portforward"}); diff != "" {
		t.Errorf("missing (-got +want):\n%s", diff)
	}
	if got := n.ServiceAccount(t.Context()); got != "control/pm" {
		t.Errorf("service account: got %q, want control/pm", got)
	}
}
