package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/config"
)

// The platform's CLI sends complete documents, with null for omitted fields.
const (
	legacyPackage = `{"name":"shop","version":"1.0","metadata":{"author":null,"description":null,"tags":[]},
 "classes":[{"key":"Cart","description":null,"state_spec":{"consistency_model":"NONE","persistent":false,"serialization_format":""},
   "function_bindings":[{"name":"add","function_key":"Cart.add","access_modifier":"PUBLIC","stateless":true,"parameters":[]}]}],
 "functions":[{"key":"Cart.add","function_type":"CUSTOM","description":null,"provision_config":{"container_image":"img","port":null,
   "max_concurrency":0,"need_http2":false,"cpu_request":null,"memory_request":null,"cpu_limit":null,"memory_limit":null,"min_scale":null,
   "max_scale":null},"config":{"HTTP_PORT":"80"}}],"dependencies":[],
 "deployments":[` + legacyDeployment + `]}`
	legacyDeployment = `{"key":"Cart","package_name":"shop","class_key":"Cart","target_envs":["oaas-1"],
   "nfr_requirements":{"min_throughput_rps":null,"availability":null,"cpu_utilization_target":null},
   "env_templates":{"oaas-1":"knative"},"functions":[],"condition":"PENDING","odgm":{"log":"debug"}}`
)

// legacyCall is a request from a client of the platform's legacy package manager.
type legacyCall struct {
	// client is the command or the page that sends it.
	client             string
	method, path, body string
	want               int
	// reads are members that the client looks at, as a.b or 0.a; it breaks without them.
	reads []string
}

// legacyCalls are the requests of the platform's CLI and web pages, in a typical order.
var legacyCalls = []legacyCall{
	{"package apply", "GET", "/api/v1/packages/shop", "", 404, nil},
	{"package apply", "POST", "/api/v1/packages", legacyPackage, 201, nil},
	{"package apply -O -d", "GET", "/api/v1/packages/shop", "", 200, nil},
	{"package apply -O -d", "POST", "/api/v1/packages/shop", legacyPackage, 200, nil},
	{"package apply -O -d", "POST", "/api/v1/deployments", legacyDeployment, 200, nil},
	{"deploy apply", "GET", "/api/v1/deployments/Cart", "", 200, nil},
	{"deploy apply --overwrite", "POST", "/api/v1/deployments", legacyDeployment, 200, nil},
	{"deploy list", "GET", "/api/v1/deployments", "", 200, nil},
	{"deploy list Cart", "GET", "/api/v1/deployments/Cart", "", 200, nil},
	{"class list", "GET", "/api/v1/classes", "", 200, []string{"0.key"}},
	{"class list Cart", "GET", "/api/v1/classes?filter=Cart", "", 200, []string{"0.key"}},
	{"function list", "GET", "/api/v1/functions", "", 200, []string{"0.key"}},
	{"function list add", "GET", "/api/v1/functions?filter=add", "", 200, []string{"0.key"}},
	{"environments list", "GET", "/api/v1/envs", "", 200, nil},
	{"class-runtimes list", "GET", "/api/v1/class-runtimes", "", 200, nil},

	{"/", "GET", "/api/v1/packages", "", 200, []string{"0.name", "0.classes", "0.functions"}},
	{"/", "GET", "/api/v1/deployments", "", 200, []string{"0.key", "0.condition"}},
	{"/", "GET", "/api/v1/envs", "", 200, []string{"0.name", "0.health.status"}},
	{"/", "GET", "/health", "", 200, []string{"status", "service", "version", "timestamp", "storage.status"}},
	{"/packages", "POST", "/api/v1/packages", `{"name":"pages","version":null,"metadata":{"author":null,"description":null,"tags":[]},"classes":[{"key":"C","description":null,
		"state_spec":null,"function_bindings":[{"name":"f","function_key":"F","access_modifier":"PUBLIC","stateless":false,"parameters":[]}]}],
		"functions":[{"key":"F","function_type":"CUSTOM","description":null,"provision_config":null,"config":{}}],"dependencies":[],"deployments":[]}`, 201, []string{"id", "status"}},
	{"/packages", "GET", "/api/v1/packages/pages", "", 200, []string{"name"}},
	{"/packages, deploy all", "POST", "/api/v1/deployments", `{"key":"pages.C","package_name":"pages","class_key":"C"}`, 200, []string{"id"}},
	{"/deployments", "POST", "/api/v1/deployments", `{"key":"pages.C","package_name":"pages","class_key":"C","target_envs":["oaas-2"],
		"nfr_requirements":{"min_throughput_rps":null,"availability":99.9,"cpu_utilization_target":70}}`, 200, []string{"id"}},
	{"/deployments", "GET", "/api/v1/deployments", "", 200, []string{"1.key", "1.package_name", "1.class_key", "1.target_envs.0", "1.functions.0.function_key", "1.odgm.collections.0"}},
	{"/environments", "GET", "/api/v1/envs", "", 200, []string{"0.health.last_seen"}},
	{"/objects", "PUT", "/api/gateway/api/class/Cart/0/objects/o1", `{"entries":{}}`, 200, nil},
	{"/objects", "GET", "/api/gateway/api/class/Cart/0/objects", "", 200, []string{"objects.0.id"}},
	{"/objects", "GET", "/api/gateway/api/class/Cart/0/objects/o1", "", 200, []string{"entries"}},
	{"/objects", "POST", "/api/gateway/api/class/Cart/0/o1/add", "{}", 200, []string{"sum"}},
	{"/objects", "DELETE", "/api/gateway/api/class/Cart/0/objects/o1", "", 200, nil},
	{"/scripts", "POST", "/api/v1/scripts/test", `{"source":"x","language":"typescript","method_name":"add","payload":{"n":1},"initial_state":{}}`, 200, []string{"success", "result", "finalState", "logs", "durationMs"}},
	{"/scripts", "POST", "/api/v1/scripts/build", `{"source":"x","language":"typescript","package_name":"shop","class_key":"Cart"}`, 200, []string{"success", "artifact_id", "artifact_url", "wasm_size", "source_stored", "message"}},
	{"/scripts", "POST", "/api/v1/scripts/build", `{"source":"wrong","language":"typescript","package_name":"shop","class_key":"Cart"}`, 400, []string{"errors.0", "message"}},
	{"/scripts", "GET", "/api/v1/scripts/shop/Cart", "", 200, []string{"source", "language"}},
	{"/artifacts", "GET", "/api/v1/artifacts", "", 200, []string{"0.id", "0.size", "0.url", "0.has_source", "0.source_package", "0.source_function", "0.built_at"}},
	{"/artifacts", "GET", "/api/v1/artifacts/" + platformModuleID, "", 200, nil},
	{"(no page)", "POST", "/api/v1/scripts/compile", `{"source":"x"}`, 200, []string{"success", "wasm_size"}},
	{"(no page)", "POST", "/api/v1/scripts/deploy", `{"source":"x","package_name":"scripted","class_key":"Made","function_bindings":[{"name":"add"}]}`, 200, []string{"deployment_key", "artifact_id"}},
	{"/functions", "GET", "/api/v1/scripts/scripted/scripted-Made-wasm", "", 200, []string{"source"}},
	{"/topology", "GET", "/api/v1/topology?source=deployments", "", 200, []string{"nodes.0.id", "edges.0.from_id"}},
	{"/deployments", "DELETE", "/api/v1/deployments/pages.C", "", 200, []string{"deleted_envs.0"}},
	{"/packages", "DELETE", "/api/v1/packages/pages", "", 204, nil},

	{"deploy delete", "DELETE", "/api/v1/deployments/Cart", "", 200, nil},
	{"package delete -d", "DELETE", "/api/v1/packages/shop", "", 204, nil},
	{"package delete", "DELETE", "/api/v1/packages/shop", "", 404, nil},
}

// TestLegacyClients replays requests from clients of the platform's legacy package manager. Every
// request succeeds, and each response has the fields that the client reads.
func TestLegacyClients(t *testing.T) {
	t.Parallel()
	pages := t.TempDir()
	if err := os.WriteFile(filepath.Join(pages, "index.html"), []byte("<p>theirs</p>"), 0o600); err != nil {
		t.Fatal(err)
	}
	gateway, compiler := httptest.NewServer(platformGateway()), httptest.NewServer(http.HandlerFunc(platformCompiler))
	t.Cleanup(gateway.Close)
	t.Cleanup(compiler.Close)
	s, _ := startNodeWith(t, func(c *config.Config) {
		c.Compatible, c.Server.StaticDir, c.Gateway.URL = config.CompatibleWithLegacy, pages, gateway.URL
		c.Scripts.CompilerURL, c.Scripts.ArtifactDir = compiler.URL, t.TempDir()
	})
	server := "http://" + s.Addresses().HTTPAddr
	oprc(t, server, "", "get", "clusters").want(t, cli.ExitOK)
	waitFor(t, "the clusters were seen", func() error {
		if text := oprc(t, server, "", "get", "clusters", "-o", "json").out; strings.Contains(text, `"last_seen": null`) {
			return errors.New(text)
		}
		return nil
	})
	for _, call := range legacyCalls {
		call.send(t, server)
	}
}

const (
	platformModule   = "\x00asm of x"
	platformModuleID = "ff560e15d336aa76a610b07cd4cbf027459b2f5515b261709fa5c80ed89941d8"
)

// platformCompiler answers as the platform's compiler does.
func platformCompiler(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	w.Header().Set("Content-Type", "application/json")
	switch {
	case strings.Contains(string(body), "wrong"):
		w.WriteHeader(http.StatusBadRequest)
		_, _ = io.WriteString(w, `{"success":false,"errors":["line 1: wrong"]}`)
	case r.URL.Path == "/test":
		_, _ = io.WriteString(w, `{"success":true,"result":{"n":2},"finalState":{},"logs":[{"level":"info","message":"m"}],"durationMs":1.5}`)
	default:
		w.Header().Set("Content-Type", "application/wasm")
		_, _ = io.WriteString(w, platformModule)
	}
}

// platformGateway answers about the objects of one class as the platform's gateway does.
func platformGateway() http.Handler {
	gateway := http.NewServeMux()
	for pattern, answer := range map[string]string{
		"GET /api/class/shop.Cart/0/objects":                 `{"objects":[{"object_id":"o1","version":1,"entry_count":1}],"next_cursor":null}`,
		"GET /api/class/shop.Cart/0/objects/o1":              `{"metadata":{"object_id":"o1"},"entries":{"a":{}}}`,
		"PUT /api/class/shop.Cart/0/objects/o1":              ``,
		"DELETE /api/class/shop.Cart/0/objects/o1":           ``,
		"POST /api/class/shop.Cart/0/objects/o1/invokes/add": `{"sum":2}`,
	} {
		gateway.HandleFunc(pattern, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			_, _ = io.WriteString(w, answer)
		})
	}
	return gateway
}

// send fails the test where the client would show an error.
func (c legacyCall) send(t *testing.T, server string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), c.method, server+c.path, strings.NewReader(c.body))
	if err != nil {
		t.Fatal(err)
	}
	if c.body != "" {
		request.Header.Set("Content-Type", "application/json")
	}
	response, err := http.DefaultTransport.RoundTrip(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != c.want {
		t.Errorf("%s: %s %s: %d, want %d: %v %s", c.client, c.method, c.path, response.StatusCode, c.want, err, body)
		return
	}
	for _, path := range c.reads {
		if value, err := memberOf(body, path); err != nil || value == nil {
			t.Errorf("%s: %s %s: %s is %v %v: %s", c.client, c.method, c.path, path, value, err, body)
		}
	}
}

// memberOf finds what a path such as 0.health.status leads to.
func memberOf(body []byte, path string) (any, error) {
	var value any
	if err := json.Unmarshal(body, &value); err != nil {
		return nil, err
	}
	for name := range strings.SplitSeq(path, ".") {
		switch at := value.(type) {
		case map[string]any:
			value = at[name]
		case []any:
			var i int
			if _, err := fmt.Sscan(name, &i); err != nil || i >= len(at) {
				return nil, fmt.Errorf("there is no item %s", name)
			}
			value = at[i]
		default:
			return nil, fmt.Errorf("nothing has a member %s", name)
		}
	}
	return value, nil
}
