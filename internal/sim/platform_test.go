package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/oprc/oprc-pm/crm/crmpb"
)

// startPlatform starts a cluster of a platform whose clock the test moves.
func startPlatform(t *testing.T) (*Server, *testClock) {
	t.Helper()
	clock := &testClock{now: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)}
	return StartForTest(t, Config{Name: "edge", Now: clock.Now, Platform: NewPlatform(PlatformConfig{Now: clock.Now})}), clock
}

// kube makes a call to the API server of a cluster.
func kube(t *testing.T, v *Server, method, path, body string, headers ...string) (int, map[string]any) {
	t.Helper()
	r := newRequest(t, method, v.URL()+path, strings.NewReader(body))
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	response, err := client(t).Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	raw, err := io.ReadAll(response.Body)
	var decoded map[string]any
	if err == nil {
		err = json.Unmarshal(raw, &decoded)
	}
	if err != nil {
		t.Fatalf("%s %s: got %s, %v", method, path, raw, err)
	}
	return response.StatusCode, decoded
}

// TestPlatformUnits: a unit is deployed over gRPC, holds objects, is changed through
// Kubernetes and deleted; the journal tells of it all.
func TestPlatformUnits(t *testing.T) {
	t.Parallel()
	v, clock := startPlatform(t)
	c := dialGRPC(t, v)
	if err := c.deploy(t, "u1", "x-oprc-term", "3"); err != nil {
		t.Fatal(err)
	}
	if err := c.deploy(t, "u1", "x-oprc-term", "2"); err != nil {
		t.Errorf("an older term: got %v, want it accepted, as the platform's CRMs know no terms", err)
	}
	clock.advance(20 * time.Second)
	record, err := c.deployments.GetClassRuntime(t.Context(), &crmpb.GetClassRuntimeRequest{DeploymentId: "u1"})
	if s := record.GetDeployment(); err != nil || s.GetStatus().GetCondition() != crmpb.DeploymentCondition_RUNNING || s.GetClassKey() != "shop.Cart" {
		t.Errorf("record: got %v, %v, want running", record, err)
	}
	if err := v.Gateway().Put("shop.Cart", "o1", []byte("x")); err != nil {
		t.Fatal(err)
	}
	const paths = "/apis/apps/v1/namespaces/edge/deployments/u1-odgm"
	if status, body := kube(t, v, "PATCH", paths+"?fieldManager=test", `{"spec":{"paused":true}}`, "Content-Type", "application/apply-patch+yaml"); status != 200 ||
		body["spec"].(map[string]any)["paused"] != true {
		t.Errorf("pause: got %d %v", status, body)
	}
	if _, err := c.deployments.DeleteDeployment(t.Context(), &crmpb.DeleteDeploymentRequest{DeploymentId: "u1"}); err != nil {
		t.Fatal(err)
	}
	clock.advance(time.Minute)
	_, err = c.deployments.GetDeploymentStatus(t.Context(), &crmpb.GetDeploymentStatusRequest{DeploymentId: "u1"})
	wantCode(t, "status afterwards", err, codes.NotFound)
	if got, want := v.cfg.Platform.Lost("shop.Cart"), (Losses{Objects: 1, Writes: 1}); got != want {
		t.Errorf("lost: got %+v, want %+v", got, want)
	}
	var journal []string
	for _, call := range v.Calls(0) {
		if call.Effect != EffectNone {
			journal = append(journal, strings.TrimSpace(call.Name+" "+call.Unit+" "+call.Object)+" "+string(call.Effect))
		}
	}
	want := "deploy u1 created, deploy u1 unchanged, kube-patch u1 deployments/u1-odgm changed, delete u1 deleted"
	if got := strings.Join(journal, ", "); got != want {
		t.Errorf("journal:\ngot  %s\nwant %s", got, want)
	}
}

// TestPlatformSpeaksNoHTTP: where other simulators speak HTTP there is Kubernetes,
// which answers in its own form, and the control.
func TestPlatformSpeaksNoHTTP(t *testing.T) {
	t.Parallel()
	v, _ := startPlatform(t)
	for name, tt := range map[string]struct {
		method, path, reason string
		status               int
	}{
		"the API of CRMs":    {"GET", "/api/v1/health", "NotFound", 404},
		"unknown object":     {"GET", "/apis/apps/v1/namespaces/edge/deployments/none", "NotFound", 404},
		"unknown kind":       {"GET", "/api/v1/namespaces/edge/secrets", "NotFound", 404},
		"another namespace":  {"GET", "/api/v1/namespaces/other/pods", "Forbidden", 403},
		"a kind of no group": {"GET", "/apis/apps/v1/namespaces/edge/pods", "NotFound", 404},
	} {
		status, body := kube(t, v, tt.method, tt.path, "")
		if status != tt.status || body["kind"] != "Status" || body["reason"] != tt.reason || body["code"] != float64(tt.status) {
			t.Errorf("%s: got %d %v, want %d %s", name, status, body, tt.status, tt.reason)
		}
	}
	v.SetFaults(Faults{Calls: []string{"kube-list"}, Status: http.StatusForbidden})
	if status, body := kube(t, v, "GET", "/api/v1/namespaces/edge/pods", ""); status != 403 || body["reason"] != "fault" && body["reason"] != "Forbidden" {
		t.Errorf("a fault: got %d %v, want 403", status, body)
	}
}

// TestPlatformControl: objects and losses can be had with curl.
func TestPlatformControl(t *testing.T) {
	t.Parallel()
	v, clock := startPlatform(t)
	if err := dialGRPC(t, v).deploy(t, "u1"); err != nil {
		t.Fatal(err)
	}
	if status, body := kube(t, v, "PUT", "/sim/objects/shop.Cart/o1", "red"); status != 502 {
		t.Errorf("before the data grid runs: got %d %v, want 502", status, body)
	}
	clock.advance(20 * time.Second)
	for _, tt := range []struct {
		method, path, body string
		status             int
		want               string
	}{
		{"PATCH", "/sim/objects/shop.Cart/o1", "red", 404, `{"code":"not_found","error":"shop.Cart: there is no object \"o1\""}`},
		{"PUT", "/sim/objects/shop.Cart/o1", "red", 200, `{"id":"o1"}`},
		{"PATCH", "/sim/objects/shop.Cart/o1", "blue", 200, `{"id":"o1"}`},
		{"GET", "/sim/objects/shop.Cart/o1", "", 200, `{"data":"blue","id":"o1"}`},
		{"POST", "/sim/objects/shop.Cart/o1/invoke/add", "", 200, `{"cluster":"edge","image":"cart:1","unit":"u1"}`},
		{"POST", "/sim/units/u1/crash", "", 200, `{"id":"u1","status":"crashed"}`},
		{"POST", "/sim/units/u1/evict", "", 200, `{"id":"u1","status":"evicted"}`},
	} {
		status, body := kube(t, v, tt.method, tt.path, tt.body)
		if got, err := json.Marshal(body); status != tt.status || string(got) != tt.want || err != nil {
			t.Errorf("%s %s: got %d %s, want %d %s", tt.method, tt.path, status, got, tt.status, tt.want)
		}
	}
	_, body := kube(t, v, "GET", "/sim/losses", "")
	if got, err := json.Marshal(body["classes"]); string(got) != `{"shop.Cart":{"objects":1,"reverted":0,"writes":2}}` || err != nil {
		t.Errorf("losses: got %s, want an object and two writes", got)
	}
}

// TestFarmOfAPlatform: clusters with a port for gRPC each, whose data grids find each
// other.
func TestFarmOfAPlatform(t *testing.T) {
	t.Parallel()
	clock := &testClock{now: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)}
	f := NewFarm(Config{Now: clock.Now, Platform: NewPlatform(PlatformConfig{Now: clock.Now})})
	var lc net.ListenConfig
	listeners := map[string]net.Listener{}
	for _, name := range []string{"", "a", "b"} {
		l, err := lc.Listen(t.Context(), "tcp", Loopback)
		if err != nil {
			t.Fatal(err)
		}
		listeners[name] = l
	}
	shared := listeners[""]
	delete(listeners, "")
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- f.RunAll(ctx, shared, listeners) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("run: %v", err)
		}
	})
	if err := dialGRPC(t, &Server{addrs: Addrs{GRPC: listeners["a"].Addr().String()}}).deploy(t, "u1"); err != nil {
		t.Fatal(err)
	}
	clock.advance(time.Minute)
	if err := f.Add("a").Gateway().Put("shop.Cart", "o1", []byte("x")); err != nil {
		t.Fatal(err)
	}
	if got, err := f.Add("b").Gateway().Get("shop.Cart", "o1"); err != nil || string(got) != "x" {
		t.Errorf("through the other cluster: got %q, %v, want x", got, err)
	}
	if err := f.Add("a").DeleteObject("deployments", "u1-odgm"); err != nil {
		t.Errorf("delete by hand: %v", err)
	}
	clock.advance(time.Minute)
	if _, err := f.Add("b").Gateway().Get("shop.Cart", "o1"); err == nil {
		t.Error("the data grid deleted by hand: got an answer, want none")
	}
	path := filepath.Join(t.TempDir(), "kubeconfig")
	if err := WriteKubeconfig(path, f.Add("a").KubeAccess(BaseURL("host:1", "a")), f.Add("b").KubeAccess(BaseURL("host:1", "b"))); err != nil {
		t.Fatal(err)
	}
	written, err := os.ReadFile(path)
	if err != nil || !strings.Contains(string(written), `"server": "http://host:1/c/b"`) || !strings.Contains(string(written), `"current-context": "a"`) {
		t.Errorf("kubeconfig: got %s, %v, want both clusters, and a first", written, err)
	}
}

// TestPlatformUnderLoad: clients, a control plane and faults at once, by the real clock.
// A unit whose data grid is paused keeps every object through all changes.
func TestPlatformUnderLoad(t *testing.T) {
	t.Parallel()
	platform := NewPlatform(PlatformConfig{SecondLength: time.Millisecond})
	v := StartForTest(t, Config{Name: "edge", Platform: platform})
	if err := dialGRPC(t, v).deploy(t, "u1"); err != nil {
		t.Fatal(err)
	}
	gateway, again := v.Gateway(), time.NewTicker(time.Millisecond)
	defer again.Stop()
	for gateway.Put("shop.Cart", "first", nil) != nil {
		select {
		case <-again.C:
		case <-t.Context().Done():
			t.Fatal("the data grid never came up")
		}
	}
	const apply = "application/apply-patch+yaml"
	kube(t, v, "PATCH", "/apis/apps/v1/namespaces/edge/deployments/u1-odgm?fieldManager=test", `{"spec":{"paused":true}}`, "Content-Type", apply)
	var clients sync.WaitGroup
	for client := range 4 {
		clients.Go(func() {
			for i := range 200 {
				if err := gateway.Put("shop.Cart", fmt.Sprintf("%d-%d", client, i), []byte("x")); err != nil {
					t.Errorf("put: %v", err)
					return
				}
				_, _ = gateway.Invoke("shop.Cart", "first", "add") // away at times
			}
		})
	}
	for i := range 20 {
		body := fmt.Sprintf(`{"spec":{"functions":[{"function_key":"add","provision_config":{"container_image":"cart:%d"}}]}}`, i)
		if status, answer := kube(t, v, "PATCH", "/apis/oaas.io/v1alpha1/namespaces/edge/classruntimes/u1", body, "Content-Type", "application/merge-patch+json"); status != 200 {
			t.Errorf("change: got %d %v", status, answer)
		}
		v.SetFaults(Faults{Images: []ImageFault{{Image: "cart:1*", BootTime: Duration(time.Second)}}})
	}
	clients.Wait()
	if got, err := gateway.List("shop.Cart"); err != nil || len(got) != 801 {
		t.Errorf("got %d objects, %v, want 801", len(got), err)
	}
	if got := platform.Lost("shop.Cart"); got != (Losses{}) {
		t.Errorf("lost: got %+v, want nothing", got)
	}
}
