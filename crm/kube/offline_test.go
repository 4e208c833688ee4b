package kube

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/model"
)

// Fault: a site has containers of every kind that needs the uplink, beside some that don't.
// Expected: an inspection names each of the first once, whatever the number of its replicas.
func TestObstaclesToAnOfflineStart(t *testing.T) {
	t.Parallel()
	podWith := func(labels, name, image, policy, more string) string {
		return fmt.Sprintf(`{"metadata":{"name":"p","labels":{%s}},"spec":{"containers":[{"name":%q,"image":%q,"imagePullPolicy":%q%s}]}}`, labels, name, image, policy, more)
	}
	const platform, unit = `"platform":"oaas","app.kubernetes.io/instance":"crm",`, `"oaas.io/owner":"u",`
	whole, missing := strings.Repeat("a", 64), strings.Repeat("b", 64)
	routes := fmt.Sprintf(`[{"invocations":{"fn_routes":{"a":{"wasm_module_url":"http://agent%[1]s%s"},"b":{"wasm_module_url":"http://agent%[1]s%[3]s"},"c":{"wasm_module_url":"oci://m"}}}}]`, tunnel.CachePath, whole, missing)
	gateway := podWith(platform+`"app":"gateway"`, "gateway", "gateway:latest", "Always", "")
	pods := map[string][]string{
		"platform=oaas":            {gateway, gateway, podWith(platform+`"app":"router"`, "router", "router:latest", "IfNotPresent", "")},
		nameLabel + "=" + agentApp: {podWith(`"app.kubernetes.io/instance":"agent"`, "agent", "pm:1", "IfNotPresent", "")},
		"oaas.io/owner=u": {
			podWith(unit+`"app":"u-fn-0"`, "function", "app", "Always", ""), podWith(unit+`"app":"u-fn-1"`, "function", "app:2", "Always", ""),
			podWith(unit+`"app":"u-fn-2"`, "function", "app:2", "IfNotPresent", ""),
			podWith(unit+`"app":"u-odgm"`, "odgm", "odgm:1", "Always", fmt.Sprintf(`,"env":[{"name":"ODGM_COLLECTION","value":%q}]`, routes)),
		},
	}
	n := siteThatAnswers(t, func(r *http.Request) string {
		if id, is := strings.CutPrefix(r.URL.Path, tunnel.ModulesPath); is {
			return map[string]string{whole: `{"url":"there"}`, missing: `{"percent":5}`}[id]
		}
		return `{"kind":"PodList","items":[` + strings.Join(pods[r.URL.Query().Get("labelSelector")], ",") + `]}`
	})
	inspection, err := n.Inspect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer inspection.Close()
	found, err := inspection.Unit(t.Context(), "u")
	want := []model.OfflineObstacle{
		{Reason: model.ReasonAgentWithoutVolume, Workload: "agent", Container: "agent"},
		{Reason: model.ReasonPlatformPullsImage, Workload: "gateway", Container: "gateway", Needs: "gateway:latest", Release: "crm"},
		{Reason: model.ReasonFunctionHasLatest, Workload: "u-fn-0", Container: "function", Needs: "app"},
		{Reason: model.ReasonFunctionPullsImage, Workload: "u-fn-1", Container: "function", Needs: "app:2"},
		{Reason: model.ReasonModuleNotCached, Workload: "u-odgm", Container: "odgm", Needs: missing},
		{Reason: model.ReasonModuleNotFromAgent, Workload: "u-odgm", Container: "odgm", Needs: "oci://m"},
		{Reason: model.ReasonDataGridPullsImage, Workload: "u-odgm", Container: "odgm", Needs: "odgm:1"},
	}
	if got := slices.Concat(inspection.Offline.Obstacles, found.Obstacles); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %+v, %v\nwant %+v", got, err, want)
	}
}
