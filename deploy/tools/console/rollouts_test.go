package main

import (
	"fmt"
	"net/http"
	"testing"
)

// release applies a package whose deployment cart runs an image in both clusters, under a policy.
func (p *program) release(tag, rollout string) {
	p.Helper()
	p.send(http.MethodPost, p.url+"/api/v1/apply", "application/yaml", fmt.Sprintf(`name: shop
version: "1.0"
classes: [{key: Cart, function_bindings: [{name: ping, function_key: cart, access_modifier: PUBLIC, stateless: true}]}]
functions: [{key: cart, provision_config: {container_image: "cart:%s"}}]
deployments: [{key: cart, class_key: Cart, target_envs: [oaas-1, oaas-2], rollout: %s}]
`, tag, rollout))
}

// TestApproving: the overview and the deployment's page ask for the approval of a canary, without
// calling it a fault, and one click gives it.
func TestApproving(t *testing.T) {
	t.Parallel()
	const policy = "{canary: [oaas-2]}"
	b := newTab(t)
	p := newProgram(t, "--as", "platform")
	p.release("1", policy)
	b.open(p.url)
	b.see("2 running")
	b.loadAxe()

	p.release("2", policy)
	b.see("1 item needs attention", "Needs approval", "it has passed in oaas-2", "1 waiting for approval")
	b.accessible("overview")
	b.bothSchemes("approval-overview")
	b.click("Approve revision 2 of cart")
	b.see("2 running")
	b.asked("approve from the overview", 1)

	p.release("3", policy)
	b.goTo("#/deployments/cart")
	b.see("Rollout of revision 3: needs approval", "oaas-2 (canary)")
	b.wait("the same word in the tree", `document.querySelector(".tree .row").innerText.includes("Needs approval")`)
	b.accessible("deployment")
	b.bothSchemes("approval-deployment")
	b.click("Approve revision 3")
	b.wait("the end of the rollout", `document.querySelector(".title").innerText.includes("Running")`)
}

// TestFailingCheck: a check that fails needs attention from its first failure, and its cluster is
// called failing.
func TestFailingCheck(t *testing.T) {
	t.Parallel()
	const policy = "{wave: 1, check: {method: ping}}"
	b := newTab(t)
	p := newProgram(t, "--as", "platform")
	p.release("1", policy)
	b.open(p.url)
	b.see("2 running")

	p.release("throws", policy)
	b.see("1 item needs attention", "method ping answered APP_ERROR")
	b.click("cart")
	b.wait("the failing cluster", `document.querySelector(".legend .is-failed + span")?.innerText.includes("oaas-1")`)
	b.see("Unit failing")
	b.bothSchemes("check-deployment")
}
