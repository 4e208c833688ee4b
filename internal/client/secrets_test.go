package client

import (
	"net/http"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

// Fault: a node of 0.7 stored a document without its secrets, and only warned.
// Expected: it is asked to refuse such a document, and no other.
func TestOlderNodeDoesNotDropSecrets(t *testing.T) {
	t.Parallel()
	c := newClient(t, nil, serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("strict") == "true" {
			answer(w, http.StatusBadRequest, `{"error":"functions[0].secrets: unknown field","code":"invalid"}`)
			return
		}
		answer(w, http.StatusOK, `{}`)
	}))
	for name, test := range map[string]struct {
		function model.Function
		refused  bool
	}{
		"secrets":      {model.Function{Secrets: []string{"db"}}, true},
		"pull secrets": {model.Function{PullSecrets: []string{"registry"}}, true},
		"a variable":   {model.Function{Config: map[string]string{"secrets": `"secrets":["db"]`}}, false},
	} {
		p := model.Package{Name: "p", Functions: []model.Function{test.function}}
		d := model.Deployment{Key: "d", Functions: []model.FunctionDeploymentSpec{test.function.Spec()}}
		_, putPackage := c.PutPackage(t.Context(), p, WriteOptions{})
		_, putDeployment := c.PutDeployment(t.Context(), d, WriteOptions{})
		body, _ := PackageBody(model.Package{Name: "p"}, []model.Deployment{d})
		_, embedded := c.write(t.Context(), http.MethodPut, Resource(Packages, "p"), body, WriteOptions{})
		for i, err := range []error{putPackage, putDeployment, embedded} {
			if (err != nil) != test.refused || err != nil && !strings.Contains(err.Error(), "may run an older release") {
				t.Errorf("%s, call %d: got %v, want refused %t", name, i, err, test.refused)
			}
		}
	}
	if _, err := c.ImportObjects(t.Context(), "d", "", []byte(`{"secrets":["a"]}`), false); err != nil {
		t.Errorf("objects are no document, but got %v", err)
	}
}
