package main

import (
	"fmt"
	"testing"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// morePackages adds so many packages that nobody uses.
func (p *platform) morePackages(count int) {
	p.Helper()
	for i := range count {
		pkg := model.Package{Name: fmt.Sprintf("tool-%05d", i), Classes: []model.Class{{Key: "Tool"}}}
		pkg.SetDefaults()
		command, err := storage.NewPutPackage(pkg, storage.Create, 0)
		p.apply(command, err)
	}
}

// TestManyPackages: they come a hundred at a time, and each is found by its name.
func TestManyPackages(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	p := newTeam(t)
	p.morePackages(250)
	b.open(p.url + "/#/packages")
	b.see("billing", "1 down of 2", "tool-00094")
	const rows = `document.querySelector("[aria-label=Packages]").getAttribute("aria-rowcount")`
	if got := eval[string](b, rows); got != "101" {
		t.Errorf("the table has %s rows with its head, want 101", got)
	}
	b.click("Next 100")
	b.see("tool-00095", "First page")
	b.click("Next 100")
	b.wait("the rest", rows+` === "56"`)
	eval[string](b, "history.back() ?? ''")
	b.see("tool-00095")
	eval[string](b, `document.querySelector("input[type=search]").focus() ?? ""`)
	b.press("00200")
	b.wait("one package", rows+` === "2"`)
	b.click("tool-00200")
	b.see("This package has no deployments.", "Needed by")
	// What others change is seen.
	pkg := model.Package{Name: "newcomer", Dependencies: []string{"tool-00200"}}
	pkg.SetDefaults()
	command, err := storage.NewPutPackage(pkg, storage.Create, 0)
	p.apply(command, err)
	b.click("newcomer")
	b.see("This package has no classes")
}

// TestDeleting: the console shows what else is deleted, and the user must confirm by name.
func TestDeleting(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	p := newProgram(t)
	p.deploy("cart", "oaas-2")
	b.open(p.url)
	b.see("2 running")

	// Fault: the dialog refused to delete a cluster that is in use, and offered only Retry.
	// Expected: it leads to the deployments that name the cluster. A drain would move none of them.
	b.goTo("#/clusters/oaas-2")
	b.click("Delete…")
	b.see("Edit Record", "oprc-pm delete cluster oaas-2 --force")
	if eval[bool](b, `document.body.innerText.includes("Drain first")`) {
		t.Error("the dialog offers a drain that moves nothing")
	}
	b.click("Edit cart")
	b.wait("cart in the editor", `document.querySelector("textarea").value.includes("key: cart")`)

	b.goTo("#/clusters/oaas-2")
	b.click("cart")
	b.click("Delete…")
	b.see("Delete deployment cart", "This stops 1 unit in oaas-2. The objects there are lost.", "oprc-pm delete deployment cart")
	b.loadAxe()
	for _, violation := range b.violations() {
		t.Error(violation)
	}
	b.wait("the button waits", `document.querySelector("dialog button.danger")?.ariaDisabled === "true"`)
	eval[string](b, `document.querySelector("dialog input").focus() ?? ""`)
	b.press("cart")
	b.click("Delete cart")
	b.see(`Deployment "cart" was deleted`)

	b.goTo("#/packages/example")
	b.click("Delete…")
	b.see("1 deployment goes with it: Record", "oprc-pm delete package example --cascade")
	b.picture("delete", "few", "light")
	b.wait("the button waits", `[...document.querySelectorAll("dialog button")].find(b => b.innerText === "Delete example")?.ariaDisabled === "true"`)
	eval[string](b, `document.querySelector("dialog input").focus() ?? ""`)
	b.press("example")
	b.click("Delete example")
	b.see("No packages yet.")

	b.goTo("#/clusters/oaas-1")
	b.see("Nothing is placed here.")
	b.click("Delete…")
	b.see("No running units are affected.")
	b.click("Cancel")
	b.see("oaas-1")
}
