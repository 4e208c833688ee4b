package httpapi_test

import (
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/model"
)

const shopCluster = "/api/v1/clusters/shop"

func withWindow(window string) string {
	if window != "" {
		window = `,"window":"` + window + `"`
	}
	return `{"name":"shop","base_url":"http://shop.invalid"` + window + `}`
}

func TestAWindowSurvivesAWriteThatOmitsIt(t *testing.T) {
	t.Parallel()
	a := start(t, options{})
	a.must(a.do(call{"PUT", shopCluster, withWindow(model.WindowExample), nil}), 201)
	for _, step := range []struct {
		write call
		want  string
	}{
		{call{"PUT", shopCluster, withWindow(""), nil}, model.WindowExample},
		{call{"POST", "/api/v1/apply", `{"clusters":[` + withWindow("") + `]}`, nil}, model.WindowExample},
		{call{"POST", shopCluster + "/cordon", "", nil}, model.WindowExample},
		{call{"POST", shopCluster + "/agent", `{"namespace":"oaas"}`, nil}, model.WindowExample},
		{call{"POST", shopCluster + "/agent", `{"namespace":"oaas","window":"never"}`, nil}, "never"},
		{call{"PUT", shopCluster, withWindow("always"), nil}, "always"},
	} {
		a.must(a.do(step.write), 200)
		if got := decode[model.Cluster](t, a.must(a.get(shopCluster), 200).body).Window; got != step.want {
			t.Errorf("after %v: got the window %q, want %q", step.write, got, step.want)
		}
	}
	if refusal := a.must(a.do(call{"PUT", shopCluster, withWindow("at night"), nil}), 400); !strings.Contains(string(refusal.body), model.WindowExample) {
		t.Errorf("%s has no example", refusal.body)
	}
}
