package main

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// thumbs is a package with a number that JavaScript would round.
func thumbs(tag int) string {
	return fmt.Sprintf(`name: thumbs
classes: [{key: Resize, state_spec: {persistent: false}, function_bindings: [{name: f, function_key: f}]}]
functions: [{key: f, config: {seed: "900719925474099%[1]d"}, provision_config: {container_image: "resize:%[1]d"}}]
`, tag)
}

const resizeIn = "---\n{key: %s, package_name: thumbs, class_key: Resize, target_envs: [%s]}\n"

// TestPromotion takes a version from dev to production, back, and on to the fix. It is also the test that the gate runs in
// each setting of -over.
func TestPromotion(t *testing.T) {
	t.Parallel()
	for name, setting := range map[string]string{"plain": "", overSignOn: overSignOn, overEtcd: overEtcd} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testPromotion(newTab(t), newProgramOver(t, setting, "--as", "platform"))
		})
	}
}

func testPromotion(b *tab, p *program) {
	dev, prod := fmt.Sprintf(resizeIn, "dev", "oaas-1"), fmt.Sprintf(resizeIn, "prod", "oaas-2")
	p.api(http.MethodPost, "apply?version=1.1", thumbs(1)+dev+prod)
	p.awaitRevision("dev", 1)
	p.awaitRevision("prod", 1)
	p.api(http.MethodPost, "apply?version=1.2", thumbs(3)+dev)
	p.awaitRevision("dev", 2)
	b.open(p.url + "/#/packages/thumbs")
	runs := func(environment, version string) {
		b.Helper()
		b.wait(version+" in "+environment, `[...document.querySelectorAll(".environments > *")].some(e => /`+environment+`\s+`+version+` in 1 of 1 cluster/.test(e.innerText))`)
	}
	runs("oaas-1", "1.2")
	runs("oaas-2", "1.1")
	b.sound("package-environments")

	b.click("Versions")
	b.seeRow("1.2", "Latest", "runs in oaas-1 1/1; pinned by dev")
	b.wait("the exact difference", `/−.*9007199254740991.*\+.*9007199254740993/s.test(document.querySelector(".diff")?.innerText)`)
	b.sound("package-versions")
	b.click("Promote…\n1.2")
	b.click("prod")
	b.seeInDialog("prod: from 1.1 to 1.2", "oaas-2 changes its unit in place", "oprc-pm promote thumbs --from dev --to prod --version 1.2")
	b.sound("promote-dialog")
	p.api(http.MethodPost, "deployments/prod/pause", "")
	b.refusedAt("Promote 1.2", "The rollout is paused")
	b.confirm("Promote 1.2")

	b.goTo("#/deployments/prod")
	b.wait("a pause that is no fault", `document.querySelector(".title .mark")?.innerText === "Paused"`)
	b.click("Resume rollout")
	p.awaitRevision("prod", 2)
	b.click("Roll back…")
	b.confirm("Roll back to revision 1")
	p.awaitRevision("prod", 3)

	p.api(http.MethodPost, "apply?version=1.3", thumbs(5)+dev)
	p.awaitRevision("dev", 3)
	b.sound("rolled-back")
	b.click("Ship the fix…")
	b.enterInto("dialog select", "1.2")
	b.seeInDialog("This looks like a mistake", "has rolled back the content of version 1.2")
	b.enterInto("dialog select", "1.3")
	b.seeInDialog("prod: from 1.1 to 1.3", "--from dev")
	b.sound("ship-dialog")
	b.confirm("Ship 1.3")
	b.goTo("#/packages/thumbs")
	runs("oaas-2", "1.3")
}

// TestTheFixOfAFollower: after a rollback, a deployment without a pin gets the latest content, as it was previewed.
func TestTheFixOfAFollower(t *testing.T) {
	t.Parallel()
	b, p := newTab(t), newProgram(t, "--as", "platform")
	p.api(http.MethodPost, "apply", thumbs(1)+fmt.Sprintf(resizeIn, "dev", "oaas-1"))
	p.awaitRevision("dev", 1)
	p.api(http.MethodPost, "apply", thumbs(2))
	p.awaitRevision("dev", 2)
	p.api(http.MethodPost, "deployments/dev/rollback", "")
	p.awaitRevision("dev", 3)
	p.api(http.MethodPost, "apply", thumbs(3))
	b.open(p.url + "/#/deployments/dev")
	b.click("Ship the fix…")
	b.seeInDialog("dev: follows the latest")
	p.api(http.MethodPost, "apply", thumbs(4))
	b.refusedAt("Ship the latest", "oaas-1 changes its unit in place")
	b.confirm("Ship the latest")
	p.awaitRevision("dev", 4)
	p.await("deployments/dev/revisions/4", "resize:4")
	b.wait("no note of a rollback", `!document.body.innerText.includes("Pinned to revision")`)
}

// TestThePreviewOfAPackage: the preview says what becomes of the deployments that the text does not name.
//
// Fault: it said "This starts a rollout" for one that would be held, and showed no waves.
func TestThePreviewOfAPackage(t *testing.T) {
	t.Parallel()
	b, p := newTab(t), newProgram(t, "--as", "platform")
	p.api(http.MethodPost, "apply", thumbs(1)+"---\n{key: dev, package_name: thumbs, class_key: Resize, target_envs: [oaas-1, oaas-2], rollout: {wave: 1}}")
	p.awaitRevision("dev", 1)
	b.open(p.url + "/#/apply")
	b.paste(thumbs(2))
	b.see("This starts a rollout of 1 deployment", "Order: oaas-1; then oaas-2")
	p.api(http.MethodPost, "deployments/dev/pause", "")
	b.click("Apply 1 change")
	b.see("something changed since the preview", "The change of 1 deployment is held", "The rollout is paused")
	if strings.Contains(b.text(), "This starts a rollout") {
		t.Errorf("a paused rollout is said to start:\n%s", b.text())
	}
	b.sound("apply-held")

	b.click(editor)
	b.paste(strings.Replace(thumbs(2), "container_image", "container_imag", 1))
	b.see("This looks like a mistake", "container_imag")
	if eval[bool](b, "!!"+named+`("Apply 1 change")`) {
		t.Error("the usual button stores a misspelt field")
	}

	p.api(http.MethodPost, "deployments/dev/resume", "")
	p.api(http.MethodPost, "apply", thumbs(2))
	p.awaitRevision("dev", 2)
	p.api(http.MethodPost, "deployments/dev/rollback", "")
	p.awaitRevision("dev", 3)
	b.paste(thumbs(2) + "---\n{key: dev, package_name: thumbs, class_key: Resize, target_envs: [oaas-1, oaas-2]}")
	b.see("This looks like a mistake", "rolled back")
}

// TestApplyingAgain: the page remembers what it has applied.
//
// Fault: a second Apply undid a colleague's release in silence, and the first text was still called "Applied".
func TestApplyingAgain(t *testing.T) {
	t.Parallel()
	b, p := newTab(t), newProgram(t)
	b.open(p.url + "/#/apply")
	b.paste(thumbs(1))
	b.click("Apply 1 change")
	b.see("Applied 1 change")
	p.api(http.MethodPost, "apply", thumbs(2))
	b.click(editor)
	b.paste(thumbs(1) + "# more\n")
	b.see("Somebody changed thumbs after you applied it")
	b.paste(thumbs(1))
	b.wait("the preview of the first text", `document.querySelector("section[aria-busy=false]")`)
	b.see("Somebody changed thumbs after you applied it", "1 change to make")

	b.reload()
	b.wait("the draft", `document.querySelector("textarea")?.value === `+quoted(thumbs(1)))
	b.click("Continue with my text")
	b.click("Apply 1 change")
	b.see("Applied 1 change")
}
