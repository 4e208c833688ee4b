package main

import (
	"net/http"
	"os"
	"testing"
)

func TestAClassAtEverySite(t *testing.T) {
	t.Parallel()
	b, p := newTab(t), newProgram(t, "--as", "platform")
	example, err := os.ReadFile("../../examples/everywhere.yml")
	if err != nil {
		t.Fatal(err)
	}
	p.misbehave(`{"volumes":"old-release"}`)
	p.send(http.MethodPost, p.url+"/api/v1/apply", "application/yaml", string(example)+"    backup: {interval: 24h}\n")
	b.open(p.url + "/#/deployments/meter")
	b.see("1 failing", "1 running", "Each site has its own objects", "Last backup:", "0 objects")
	b.bothSchemes("everywhere")
	b.loadAxe()
	if found := b.violations(); len(found) > 0 {
		t.Errorf("got violations of accessibility: %v", found)
	}
	b.goTo("#/")
	b.see("Failing", "meter: deploy")
	b.goTo("#/clusters/oaas-1")
	b.see("Classes here", "Revision 1")
}
