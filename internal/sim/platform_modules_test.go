package sim

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/sim/platform"
	"github.com/oprc/oprc-pm/model"
)

// startModule starts a data grid with a module and two partitions, and returns its pod.
func startModule(t *testing.T, v *Server, advance func(time.Duration), module string) string {
	t.Helper()
	_, err := v.platform.Deploy(model.DeploymentUnit{
		ID: "u1", PackageName: "shop", ClassKey: "Cart",
		Functions: []model.FunctionDeploymentSpec{{FunctionKey: "Cart.add", ProvisionConfig: &model.ProvisionConfig{WasmModuleURL: &module}}},
		ODGM:      &model.UnitODGM{Collections: []string{"shop.Cart"}, PartitionCount: new(uint32(2))},
	})
	if err != nil {
		t.Fatal(err)
	}
	advance(2 * time.Second)
	_, list := kube(t, v, "GET", "/api/v1/namespaces/edge/pods?labelSelector=oaas.io/owner", "")
	pods := list["items"].([]any)
	if len(pods) != 1 {
		t.Fatalf("got %d pods, want only the data grid", len(pods))
	}
	return pods[0].(map[string]any)["metadata"].(map[string]any)["name"].(string)
}

func processOf(t *testing.T, v *Server, pod string) platform.Process {
	t.Helper()
	grid, err := v.platform.Process(pod)
	if err != nil {
		t.Fatal(err)
	}
	return grid
}

func moduleServer(t *testing.T) *httptest.Server {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/good.wasm":
			_, _ = io.WriteString(w, platform.ComponentHeader+"code")
		case "/cut.wasm":
			w.Header().Set("Content-Length", "100")
			_, _ = io.WriteString(w, platform.ComponentHeader+"code")
		case "/page.wasm":
			_, _ = io.WriteString(w, "<html>")
		default:
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(server.Close)
	return server
}

func TestShardsOpenAfterTheyCompile(t *testing.T) {
	t.Parallel()
	for _, module := range []string{moduleServer(t).URL + "/good.wasm", "oci://registry.example/cart:1"} {
		v, clock := startPlatform(t)
		pod := startModule(t, v, clock.advance, module)
		for want := range 3 {
			v.download(t.Context())
			if got, err := processOf(t, v, pod).Stats(); err != nil || len(got) != want {
				t.Errorf("%s: got %d open shards, %v, want %d", module, len(got), err, want)
			}
			clock.advance(5 * time.Second)
		}
		if got, err := v.Gateway().Invoke("shop.Cart", "o1", "add"); err != nil || got.Image != module {
			t.Errorf("got %+v, %v, want an answer of %s", got, err, module)
		}
	}
}

// Fault: A data grid can't load its module.
// Expected: It logs why and opens its shards, and calls fail.
func TestShardsOpenWithoutTheirModule(t *testing.T) {
	t.Parallel()
	base := moduleServer(t).URL
	for module, cause := range map[string]string{
		base + "/none.wasm":                        "HTTP 404 Not Found fetching WASM module from " + base,
		base + "/page.wasm":                        "failed to parse WebAssembly module",
		base + "/cut.wasm":                         "failed to read response body from " + base,
		"https" + strings.TrimPrefix(base, "http"): "failed to fetch WASM module from https",
		"file:///cart.wasm":                        "failed to read WASM module from /cart.wasm",
	} {
		v, clock := startPlatform(t)
		pod := startModule(t, v, clock.advance, module)
		lines, err := v.platform.Log(pod, false)
		if log := strings.Join(lines, ""); err != nil || strings.Count(log, "Failed to load WASM module") != 2 || !strings.Contains(log, cause) {
			t.Errorf("%s: got %v and the log\n%s\nwant for each shard: %s", module, err, log, cause)
		}
		if _, err := v.Gateway().Invoke("shop.Cart", "o1", "add"); err == nil || !strings.Contains(err.Error(), "WASM module not loaded") {
			t.Errorf("%s: got %v, want that the module is not loaded", module, err)
		}
	}
}

func TestMadeUpHostsAreNotAsked(t *testing.T) {
	t.Parallel()
	for host, want := range map[string][2]bool{ // outside a test, and in one
		"modules.example": {true, true}, "Example.org.": {true, true}, "a.example.com:8443": {true, true},
		"myexample.org": {false, true}, "wasm": {false, true}, "192.0.2.1": {false, true},
		"localhost:1": {false, false}, "127.0.0.1:1": {false, false}, "[::1]:1": {false, false},
	} {
		address := &url.URL{Host: host}
		if got := [2]bool{(&Sim{}).madeUp(address), (&Sim{inTest: true}).madeUp(address)}; got != want {
			t.Errorf("%s: got %v, want %v", host, got, want)
		}
	}
}
