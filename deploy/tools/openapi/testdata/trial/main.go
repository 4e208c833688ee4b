// Command trial uses the client that is generated from openapi.yaml at a node: what the examples
// of httpapi/client do, and then every operation that reads.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"reflect"
	"slices"
	"strings"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/oprc/oprc-pm/deploy/tools/openapi/testdata/pm"
)

const greeter = `
name: greeter
metadata: {tags: [greeting]}
classes:
  - key: Greeter
    function_bindings:
      - {name: greet, function_key: Greeter.greet, access_modifier: PUBLIC}
functions:
  - key: Greeter.greet
    provision_config: {container_image: registry.example/greet:1}
deployments:
  - {key: Greeter, class_key: Greeter, target_envs: [oaas-1]}
`

func main() {
	if err := try(os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// try has the URL of a node, and its socket: that tells also who may do what.
func try(server, socket string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	c, err := pm.NewClientWithResponses(server)
	if err != nil {
		return err
	}
	owner, err := pm.NewClientWithResponses("http://localhost", pm.WithHTTPClient(&http.Client{Transport: &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "unix", socket)
		},
	}}))
	if err != nil {
		return err
	}
	for _, step := range []struct {
		name string
		do   func(context.Context, *pm.ClientWithResponses) error
	}{
		{"apply", apply}, {"follow", follow}, {"list", list}, {"watch", watch}, {"errors", failures}, {"read everything", func(ctx context.Context, _ *pm.ClientWithResponses) error { return readAll(ctx, owner) }},
		{"clean up", cleanUp},
	} {
		if err := step.do(ctx, c); err != nil {
			return fmt.Errorf("%s: %w", step.name, err)
		}
	}
	return nil
}

// wrong is for answers that are not what was expected.
func wrong(r *http.Response, body []byte) error { return fmt.Errorf("%s: %s", r.Status, body) }

func apply(ctx context.Context, c *pm.ClientWithResponses) error {
	version := "greeter" // readAll uses one name for all parts of a path
	r, err := c.ApplyWithBodyWithResponse(ctx, &pm.ApplyParams{Version: &version}, "application/yaml", strings.NewReader(greeter))
	if err != nil {
		return err
	}
	if r.JSON200 == nil || !r.JSON200.Stored || len(r.JSON200.Things) != 3 {
		return wrong(r.HTTPResponse, r.Body)
	}
	return nil
}

// follow puts the deployment as it was read, which changes nothing, and waits until it runs.
func follow(ctx context.Context, c *pm.ClientWithResponses) error {
	read, err := c.GetDeploymentWithResponse(ctx, "Greeter", nil)
	if err != nil {
		return err
	}
	if read.JSON200 == nil {
		return wrong(read.HTTPResponse, read.Body)
	}
	d, err := read.JSON200.AsDeployment()
	if err != nil {
		return err
	}
	wait := "30s"
	put, err := c.PutDeploymentWithResponse(ctx, d.Key, &pm.PutDeploymentParams{Wait: &wait}, d)
	if err != nil {
		return err
	}
	if put.JSON200 == nil {
		return wrong(put.HTTPResponse, put.Body)
	}
	outcome, err := put.JSON200.AsOutcome()
	if err == nil && (outcome.Status != "running" || outcome.Generation == nil || *outcome.Generation != *d.Generation) {
		err = wrong(put.HTTPResponse, put.Body)
	}
	return err
}

func list(ctx context.Context, c *pm.ClientWithResponses) error {
	tag := "greeting"
	r, err := c.ListPackagesWithResponse(ctx, &pm.ListPackagesParams{Tags: &tag})
	if err != nil {
		return err
	}
	if r.JSON200 == nil || len(*r.JSON200) != 1 {
		return wrong(r.HTTPResponse, r.Body)
	}
	p, err := (*r.JSON200)[0].AsPackage()
	if err == nil && p.Name != "greeter" {
		err = wrong(r.HTTPResponse, r.Body)
	}
	return err
}

// watch reads the stream from the start until the package is in it.
func watch(ctx context.Context, c *pm.ClientWithResponses) error {
	since, kind := 1, "package"
	r, err := c.Watch(ctx, &pm.WatchParams{Since: &since, Kind: &kind})
	if err != nil {
		return err
	}
	defer func() { _ = r.Body.Close() }() // only read
	lines := bufio.NewScanner(r.Body)
	for lines.Scan() {
		if strings.HasPrefix(lines.Text(), "data: ") && strings.Contains(lines.Text(), `"key":"greeter"`) {
			return nil
		}
	}
	return errors.Join(errors.New("the stream ended"), lines.Err())
}

func failures(ctx context.Context, c *pm.ClientWithResponses) error {
	none, err := c.GetDeploymentWithResponse(ctx, "nothing", nil)
	if err != nil {
		return err
	}
	if none.JSON404 == nil || none.JSON404.Code != "not_found" {
		return wrong(none.HTTPResponse, none.Body)
	}
	logs, err := c.GetLogsWithResponse(ctx, "Greeter", nil)
	if err != nil {
		return err
	}
	if logs.JSON409 == nil { // this node has no access to any Kubernetes
		return wrong(logs.HTTPResponse, logs.Body)
	}
	bad, err := c.PutPackageWithResponse(ctx, "bad name", nil, pm.Package{Name: "bad name"})
	if err != nil {
		return err
	}
	if bad.JSON400 == nil || bad.JSON400.Problems == nil {
		return wrong(bad.HTTPResponse, bad.Body)
	}
	return nil
}

func cleanUp(ctx context.Context, c *pm.ClientWithResponses) error {
	cascade := true
	r, err := c.DeletePackageWithResponse(ctx, "greeter", &pm.DeletePackageParams{Cascade: &cascade})
	if err == nil && r.StatusCode() != http.StatusNoContent {
		err = wrong(r.HTTPResponse, r.Body)
	}
	return err
}

// elsewhere are reads that need what this node has not, or do not end.
var elsewhere = []string{"watch", "openTunnel", "beginLogin", "finishLogin", "getLogs", "getFunctionRestart", "listObjects", "getObject"}

// readAll calls every operation that reads, by its own description, and wants what is described.
func readAll(ctx context.Context, c *pm.ClientWithResponses) error {
	described, err := c.OpenapiWithResponse(ctx)
	if err != nil {
		return err
	}
	var api struct {
		Paths map[string]map[string]struct {
			OperationID string `json:"operationId"`
		} `json:"paths"`
	}
	if err := yaml.Unmarshal(described.Body, &api); err != nil {
		return err
	}
	units, err := c.ListUnitsWithResponse(ctx, "Greeter", nil)
	if err != nil || units.JSON200 == nil || len(*units.JSON200) == 0 {
		return fmt.Errorf("units: %w", err)
	}
	unit := *(*units.JSON200)[0].Id
	var problems []error
	read := 0
	for path, methods := range api.Paths {
		id := methods["get"].OperationID
		if id == "" || slices.Contains(elsewhere, id) {
			continue
		}
		if err := call(ctx, c, id, path, unit); err != nil {
			problems = append(problems, fmt.Errorf("%s %s: %w", id, path, err))
		}
		read++
	}
	if read < 40 {
		problems = append(problems, fmt.Errorf("only %d operations read something", read))
	}
	return errors.Join(problems...)
}

// call makes the call of an operation with what its path needs, and no parameters.
func call(ctx context.Context, c *pm.ClientWithResponses, id, path, unit string) error {
	method := reflect.ValueOf(c).MethodByName(strings.ToUpper(id[:1]) + id[1:] + "WithResponse")
	if !method.IsValid() {
		return errors.New("there is no method for it")
	}
	args := []reflect.Value{reflect.ValueOf(ctx)}
	for i := 1; i < method.Type().NumIn()-1; i++ { // the last ones change requests
		kind := method.Type().In(i)
		arg := reflect.New(kind).Elem()
		switch kind.Kind() {
		case reflect.String:
			arg.SetString(nameIn(path, unit))
		case reflect.Int:
			arg.SetInt(1)
		}
		args = append(args, arg)
	}
	results := method.Call(args)
	if err, failed := results[1].Interface().(error); failed {
		return err
	}
	answer := results[0].Elem()
	r := answer.FieldByName("HTTPResponse").Interface().(*http.Response)
	body := answer.FieldByName("Body").Bytes()
	// A runtime state is nothing that the node has; where nobody makes backups there are none; and
	// it has no module, and knows neither a compiler nor a gateway.
	want := map[string]int{
		"getRuntimeState": http.StatusNotFound, "listSnapshots": http.StatusPreconditionFailed,
		"getArtifact": http.StatusNotFound, "getScript": http.StatusServiceUnavailable,
		"getFromGateway": http.StatusServiceUnavailable, "listObjectBackups": http.StatusPreconditionFailed,
		"getFromKubernetes": http.StatusForbidden,
	}[id]
	if want == 0 {
		want = http.StatusOK
	}
	if r.StatusCode != want {
		return wrong(r, body)
	}
	if strings.HasPrefix(r.Header.Get("Content-Type"), "application/json") {
		typed := answer.FieldByName(fmt.Sprintf("JSON%d", r.StatusCode))
		if !typed.IsValid() {
			typed = answer.FieldByName("JSONDefault")
		}
		if !typed.IsValid() || typed.IsNil() {
			return fmt.Errorf("status %d has no type", r.StatusCode)
		}
	}
	return nil
}

// nameIn is the name of something that the node has, for a path.
func nameIn(path, unit string) string {
	switch {
	case strings.Contains(path, "/packages/"):
		return "greeter"
	case strings.Contains(path, "/clusters/"), strings.Contains(path, "/envs/"):
		return "oaas-1"
	case strings.Contains(path, "/profiles/"):
		return "heap"
	case strings.Contains(path, "/artifacts/"):
		return strings.Repeat("0", 64)
	case strings.Contains(path, "{id}"):
		return unit
	}
	return "Greeter"
}
