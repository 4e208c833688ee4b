package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/httpapi/client"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

const callableShop = `name: shop
classes:
  - {key: Counter, state_spec: {persistent: false}, function_bindings: [{name: increment, function_key: module}, {name: ping, function_key: module, stateless: true}]}
  - {key: Box, state_spec: {persistent: false}, function_bindings: [{name: put, function_key: image}]}
  - {key: Mixed, state_spec: {persistent: false}, function_bindings: [{name: put, function_key: image}, {name: get, function_key: module}]}
functions:
  - {key: module, function_type: WASM, provision_config: {wasm_module_url: "oci://registry.example/counter:1"}}
  - {key: image, provision_config: {container_image: "box:1"}}
deployments:
  - {key: counter, class_key: Counter, target_envs: [edge]}
  - {key: box, class_key: Box, target_envs: [edge]}
  - {key: mixed, class_key: Mixed, target_envs: [edge]}`

// startCallable returns a node whose simulated platform runs callableShop.
func startCallable(t *testing.T, changes ...func(*config.Config)) (server string, edge *sim.Server) {
	t.Helper()
	edge = startSim(t, sim.Config{Name: "edge", Platform: sim.NewPlatform(sim.PlatformConfig{SecondLength: time.Millisecond})})
	secrets := t.TempDir()
	if err := errors.Join(os.Mkdir(filepath.Join(secrets, "edge"), 0o700), edge.WriteKubeconfig(filepath.Join(secrets, "edge", "kubeconfig"))); err != nil {
		t.Fatal(err)
	}
	node, _ := startNodeWith(t, func(c *config.Config) {
		c.CRM.SecretsDir, c.Gateway.URL = secrets, "http://127.0.0.1:1/"
		for _, change := range changes {
			change(c)
		}
	})
	server = "http://" + node.Addresses().HTTPAddr
	// This platform is so fast that a unit could run before the node has detected its Kubernetes.
	oprc(t, server, "", "create", "cluster", "edge", "--url", edge.GRPCURL(), "--kubernetes").want(t, cli.ExitOK)
	oprc(t, server, callableShop, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	return server, edge
}

func TestInvoke(t *testing.T) { inBubble(t, testInvoke) }

func testInvoke(t *testing.T) {
	server, edge := startCallable(t)
	run := func(code int, stdin, line string) string {
		t.Helper()
		r := oprc(t, server, stdin, strings.Fields(line)...).want(t, code)
		return r.out + r.err
	}
	contains(t, run(cli.ExitOK, "", "invoke counter increment --object c1 --data 5"), `"simulated":"the simulator runs no code"`, `"calls":1,"data":5`)
	contains(t, run(cli.ExitOK, "", "invoke deployment/counter increment --object C1"), `"object":"c1","calls":2,"data":null`)
	contains(t, run(cli.ExitOK, "", "invoke counter ping --data @"+tempFile(t, "data", "[1]")), `"method":"ping","data":[1]`)
	contains(t, run(cli.ExitOK, "\x00\xff", "invoke box put --object b --data @- --cluster edge"), `"data_base64":"AP8="`, `"image":"box:1"`)
	contains(t, run(cli.ExitOK, "", "invoke box put --object b"), `"calls":2,"cluster"`)
	contains(t, run(cli.ExitOK, "", "describe deployment counter"),
		"http://127.0.0.1:1/api/class/shop.Counter/0/objects/ID/invokes/increment", "http://127.0.0.1:1/api/class/shop.Counter/0/invokes/ping")

	before := edge.Counts()["invoke"]
	contains(t, run(cli.ExitNotFound, "", "invoke counter incr --object c1"), `no method "incr"; it has increment, ping`+"\n")
	contains(t, run(cli.ExitNotFound, "", "invoke none increment"), "does not exist")
	contains(t, run(cli.ExitUsage, "", "invoke counter increment"), "needs an object", "--object")
	contains(t, run(cli.ExitUsage, "", "invoke counter ping --object c1"), "is stateless")
	contains(t, run(cli.ExitUsage, "", "invoke counter increment --object c/1"), "--object: the id of an object")
	contains(t, run(cli.ExitUsage, "", "invoke counter increment --object c1 --partition 65536"), "has 1 partition")
	contains(t, run(cli.ExitUsage, "", "invoke counter increment --object c1 --data @-"), "@- is empty")
	contains(t, run(cli.ExitUsage, strings.Repeat("x", model.MaxCallBytes+1), "invoke counter ping --data @-"), "exceeds")
	contains(t, run(cli.ExitConflict, "", "invoke mixed put --object m"), "only the platform's gateway can call it")
	if got := edge.Counts()["invoke"]; got != before {
		t.Errorf("%d calls were refused and still executed", got-before)
	}

	edge.SetFaults(sim.Faults{Units: []sim.UnitFault{{MethodsThrow: "too\x1b[2J much"}}})
	contains(t, run(cli.ExitFailure, "", "invoke counter ping"), "error: method ping of deployment/counter failed with APP_ERROR: too [2J much")
	c, err := client.New(client.Config{Servers: []string{server}, HTTP: httpClient(t)})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if got, err := c.Deployments.Invoke(t.Context(), "counter", model.Call{Method: "ping"}); !errors.Is(err, client.ErrMethodFailed) || got.Status != model.CallAppError {
		t.Errorf("the Go client got %s %s, %v", got.Status, got.Payload, err)
	}
	edge.SetFaults(sim.Faults{Calls: []string{"invoke"}, DropReply: true})
	contains(t, run(cli.ExitUnavailable, "", "invoke counter ping"), "the method may have run")

	edge.SetFaults(sim.Faults{Images: []sim.ImageFault{{Image: "box:1", WaitingReason: "ImagePullBackOff"}}})
	run(cli.ExitOK, strings.NewReplacer("name: shop", "name: late", "key: counter", "key: c2", "key: box", "key: b2", "key: mixed", "key: m2").Replace(callableShop), "apply -f -")
	waitFor(t, "a unit that does not run is explained", func() error {
		return lacks(run(cli.ExitConflict, "", "invoke b2 put --object b"), "oprc-pm rollout status b2")
	})
}

func TestInvokeWithoutKubernetes(t *testing.T) { inBubble(t, testInvokeWithoutKubernetes) }

func testInvokeWithoutKubernetes(t *testing.T) {
	server := startNode(t)
	oprc(t, server, strings.ReplaceAll(callableShop, "[edge]", "[oaas-1]"), "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	contains(t, oprc(t, server, "", "invoke", "counter", "ping").want(t, cli.ExitConflict).err, "oprc-pm clusters access oaas-1")
}

// Fault: the methods of one class never answer, and their callers take all slots of the deployment.
// Expected: further calls of that class are refused. Other classes, logs and changes go on.
func TestAClassThatHangsDelaysNothingElse(t *testing.T) {
	inBubble(t, testAClassThatHangsDelaysNothingElse)
}

func testAClassThatHangsDelaysNothingElse(t *testing.T) {
	server, edge := startCallable(t)
	c, err := client.New(client.Config{Servers: []string{server}, HTTP: httpClient(t)})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	edge.SetFaults(sim.Faults{Units: []sim.UnitFault{{Class: "shop.Counter", MethodsHang: true}}})
	const slots = 8
	var hanging sync.WaitGroup
	defer hanging.Wait()
	defer edge.SetFaults(sim.Faults{})
	for range slots {
		hanging.Go(func() {
			// If anything below had waited for these calls, they would have ended with their time limit.
			if _, err := c.Deployments.Invoke(t.Context(), "counter", model.Call{Method: "ping"}); err != nil {
				t.Error(err)
			}
		})
	}
	waitFor(t, "the calls hang", func() error { return lacks(fmt.Sprint(edge.Counts()["invoke"]), fmt.Sprint(slots)) })
	// The Go client would wait for a slot.
	plain := httpClient(t)
	response, err := plain.Post(server+"/api/v1/deployments/counter/invoke/ping", "", nil)
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	if response.StatusCode != http.StatusTooManyRequests {
		t.Errorf("got %s for one call more, want 429", response.Status)
	}
	oprc(t, server, "", "invoke", "box", "put", "--object", "b").want(t, cli.ExitOK)
	if oprc(t, server, "", "logs", "counter", "--data-grid").want(t, cli.ExitOK).out == "" {
		t.Error("the data grid has logged nothing")
	}
	equal(t, oprc(t, server, "", "logs", "counter", "--data-grid", "--tail", "0").want(t, cli.ExitOK).out, "")
	oprc(t, server, strings.ReplaceAll(callableShop, "box:1", "box:2"), "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
}

func TestPayloadsAreUnchangedInAPipe(t *testing.T) {
	t.Parallel()
	echo := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(model.HeaderCallStatus, string(model.CallOkay))
		_, _ = io.Copy(w, r.Body)
	}))
	defer echo.Close()
	for _, payload := range []string{"5", "a\x1b[2J\n", "\xff\x1b[2J"} {
		equal(t, oprc(t, echo.URL, payload, "invoke", "d", "m", "--data", "@-").want(t, cli.ExitOK).out, payload)
	}
}

// Fault: a method fails, and a CI log shows both streams.
// Expected: the log has one line, with all that the method said. Standard output has only answers.
func TestAFailedMethodIsReportedOnce(t *testing.T) {
	t.Parallel()
	failing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		payload, _ := io.ReadAll(r.Body)
		w.Header().Set(model.HeaderCallStatus, string(model.CallAppError))
		w.WriteHeader(http.StatusUnprocessableEntity)
		_, _ = w.Write(payload)
	}))
	defer failing.Close()
	for payload, want := range map[string]string{
		"too much": "too much", `{"error":"too much"}`: "too much", `{"error":"too much","limit":5}`: `{"error":"too much","limit":5}`,
	} {
		r := oprc(t, failing.URL, "", "invoke", "d", "m", "--data", payload).want(t, cli.ExitFailure)
		equal(t, r.out+r.err, "error: method m of deployment/d failed with APP_ERROR: "+want+"\n")
	}
}

// Fault: the node dies during a call.
// Expected: the message speaks of the method, as the help promises, and not of a change.
func TestALostCallMayHaveRun(t *testing.T) {
	t.Parallel()
	dying := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer dying.Close()
	contains(t, oprc(t, dying.URL, "", "invoke", "d", "m").want(t, cli.ExitUnavailable).err, "the method may have run")
}
