package main

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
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
// calling it a fault, and show what it will change.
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
	b.click("Approve revision 2 of cart…")
	b.see("The other clusters run revision 1", "container_image: cart:2")
	b.click("Approve")
	b.see("2 running")
	b.asked("approve from the overview", 2)

	p.release("3", policy)
	b.goTo("#/deployments/cart")
	b.see("Rollout of revision 3: needs approval", "oaas-2 (canary)")
	b.wait("the same word in the tree", `document.querySelector(".tree .row").innerText.includes("Needs approval")`)
	b.accessible("deployment")
	if count := strings.Count(b.text(), "has passed in oaas-2"); count != 1 {
		t.Errorf("the page says %d times that the canary has passed", count)
	}
	b.sound("approval-deployment")
	b.click("Approve revision 3…")
	b.see("container_image: cart:3")
	b.sound("approval-dialog")
	b.click("Approve")
	b.wait("the end of the rollout", `document.querySelector(".title").innerText.includes("Running")`)

	// These clusters hold nothing, so the answer of the dry run gets a hold on its way.
	eval[bool](b, `(real => !!(window.fetch = (url, init) => real(url, init).then(async r => !String(url).includes("dry_run") ? r :
		new Response((await r.text()).replace('"changes":', '"held":["held in b: it has no plan"],"changes":'), r))))(fetch)`)
	b.click("Edit")
	b.click(editor)
	b.paste("key: cart\npackage_name: shop\nclass_key: Cart\ntarget_envs: [oaas-1, oaas-2]\nreplicas: {min: 2}\nrollout: " + policy)
	b.see("Order: oaas-2 (canary); then your approval; then oaas-1.", "Held in b: it has no plan")
	b.picture("held", "few", "light")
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
	b.wait("the way back is the main button", `document.querySelector(".actions .main")?.innerText === "Roll back…"`)
	b.sound("check-deployment")
	b.goTo("#/clusters/oaas-2")
	b.wait("the revision that runs there", `[...document.querySelectorAll("table[aria-label='Classes here'] tr")].some(r => /Revision 1\s+cart:1/.test(r.innerText))`)
	b.goTo("#/")
	b.see("Backups of the control plane")
	b.sound("check-overview")
}

// TestPinnedClass: the comparison of two revisions shows a changed class, and an edit after the rollback
// keeps the class that it restored.
func TestPinnedClass(t *testing.T) {
	t.Parallel()
	b, p := newTab(t), newProgram(t, "--as", "platform")
	p.release("1", "{wave: 1}")
	b.open(p.url + "/#/deployments/cart/history")
	b.see(" passed ")
	p.send(http.MethodPost, p.url+"/api/v1/apply", "application/yaml", `name: shop
classes: [{key: Cart, function_bindings: [{name: pong, function_key: cart}]}]
functions: [{key: cart, provision_config: {container_image: "cart:1"}}]
`)
	b.click("Diff")
	b.wait("the renamed method", `document.querySelector(".diff .good")?.innerText.includes("name: pong")`)
	b.picture("class-diff", "few", "light")
	b.click("Roll back…")
	b.click("Roll back to revision 1")
	b.see("Pinned to revision 1")
	b.click("Edit")
	b.see("Nothing changes")
	text := eval[string](b, `document.querySelector("textarea").value.replace('wave: "1"', 'wave: "2"')`)
	b.click(editor)
	b.paste(text)
	b.click("Apply 1 change")
	p.until("the edit is stored, with the pinned class", func() error {
		stored := p.send(http.MethodGet, p.url+"/api/v1/deployments/cart?view=yaml", "", "")
		if stored != text || !strings.Contains(stored, "name: ping") {
			return fmt.Errorf("got %s, want %s", stored, text)
		}
		return nil
	})
}

// TestStoppedRollouts: the page takes its words and buttons from the members of the rollout's status.
func TestStoppedRollouts(t *testing.T) {
	t.Parallel()
	b, p := newTab(t), newTeam(t)
	b.open(p.url)
	for _, c := range []struct {
		key, want string
		status    model.RolloutStatus
	}{
		{"restored", "Roll out the recorded version", model.RolloutStatus{Phase: model.RolloutPaused, Reason: model.RolloutClustersDiffer}},
		{"returns", "A rollback to the good revision follows.", model.RolloutStatus{Phase: model.RolloutRolledBack, Return: true}},
		{"first", "There is no good revision to go back to.", model.RolloutStatus{Phase: model.RolloutRolledBack}},
	} {
		p.deployIn(0, c.key, model.StateDegraded, p.healthy(2))
		observed, _ := observedAs(model.StateDegraded, p.healthy(2))
		c.status.Generation, c.status.Revision, c.status.Since = 1, 1, ago(0)
		observed.RolloutStatus = &c.status
		p.apply(storage.RecordUnitStatus{Deployment: c.key, Generation: 1, Observed: &observed}, nil)
		b.goTo("#/deployments/" + c.key)
		b.see(c.want)
		b.picture("stopped-"+c.key, "few", "light")
	}
}
