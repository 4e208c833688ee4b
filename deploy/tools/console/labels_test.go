package main

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
)

func TestLabels(t *testing.T) {
	t.Parallel()
	b, p := newTab(t), newProgram(t)
	crm := regexp.MustCompile(`"base_url":"[^"]+"`).FindString(p.send(http.MethodGet, p.url+"/api/v1/clusters/oaas-2", "", ""))
	p.send(http.MethodPost, p.url+"/api/v1/clusters", "application/json", `{"name":"shop",`+crm+`,"labels":{"tier":"edge","zone":"a"}}`)
	p.send(http.MethodPost, p.url+"/api/v1/apply", "application/yaml", `{name: shop, classes: [{key: C}], deployments: [{key: till, class_key: C, placement: {everywhere: true, selector: {tier: edge}}}]}`)
	b.open(p.url + "/#/clusters/shop")
	b.see("Running", "till", "Revision 1")
	b.click("Labels…")
	b.click("Labels")
	b.paste("zone b")
	b.see("Each line must have the form")
	b.paste("zone=b")
	b.see("would leave this cluster: till", "oprc-pm label clusters shop 'zone=b' tier- --overwrite")
	b.sound("labels-dialog")
	b.click("Save the labels")
	b.see("Nothing is placed here")
	b.sound("labels-saved")
	if stored := p.send(http.MethodGet, p.url+"/api/v1/clusters/shop", "", ""); !strings.Contains(stored, `"labels":{"zone":"b"}`) {
		t.Errorf("got %s", stored)
	}
	b.click("Labels…")
	b.click("Labels")
	b.paste("tier=")
	b.see("Each line must have the form")
	b.paste("tier=edge")
	b.see("would come to this cluster: till")
}
