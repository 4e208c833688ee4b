package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// setWindow gives a cluster a window.
func (p *program) setWindow(name, window string) {
	p.Helper()
	var c model.Cluster
	if err := json.Unmarshal([]byte(p.send(http.MethodGet, p.url+"/api/v1/clusters/"+name, "", "")), &c); err != nil {
		p.Fatal(err)
	}
	c.Window = window
	document, err := json.Marshal(c)
	if err != nil {
		p.Fatal(err)
	}
	p.send(http.MethodPut, p.url+"/api/v1/clusters/"+name, "application/json", string(document))
}

func TestWindows(t *testing.T) {
	t.Parallel()
	b, p := newTab(t), newProgram(t, "--as", "platform")
	const file = `{name: shop, classes: [{key: C, function_bindings: [{name: f, function_key: f}]}],
  functions: [{key: f, provision_config: {container_image: "till:1"}}], deployments: [{key: till, class_key: C, placement: {everywhere: true}}]}`
	p.send(http.MethodPost, p.url+"/api/v1/apply", "application/yaml", file)
	b.open(p.url + "/#/deployments/till")
	b.see("2 running")
	opens := (time.Now().UTC().Hour() + 6) % 24
	window := fmt.Sprintf("%02d:00-%02d:00 UTC", opens, opens+1)
	p.setWindow("oaas-1", window)
	p.setWindow("oaas-2", model.WindowNever)
	b.goTo("#/clusters")
	b.see(window, "opens in", "never (frozen; before that always)")
	b.bothSchemes("windows-list")
	b.goTo("#/clusters/oaas-1")
	b.see("Window", window, "opens in")
	b.bothSchemes("windows-cluster")
	p.send(http.MethodPost, p.url+"/api/v1/apply", "application/yaml", strings.Replace(file, "till:1", "till:2", 1))
	b.goTo("#/deployments/till")
	b.see("oaas-1 waits for its window", "expected to end", "frozen, and behind: oaas-2")
	b.bothSchemes("windows-rollout")
}
