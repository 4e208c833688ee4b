package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
)

// restless is a page that does what a live console can do at any moment. It draws a new address in the
// next frame. And the first time that the mouse goes down on it, a new button takes the place of the old one.
const restless = `<!doctype html><main></main><script>
const main = document.querySelector("main"), clicked = [];
const button = (name, page) => Object.assign(document.createElement("button"), {textContent: name, onclick: () => clicked.push(name + " on " + page)});
const draw = () => main.replaceChildren(button("Delete", location.hash));
addEventListener("hashchange", () => requestAnimationFrame(draw));
addEventListener("pointerdown", () => main.prepend(button("Intruder", location.hash)), {once: true});
draw();
</script>`

// TestClickHitsItsButton tests the mouse of these tests.
//
// Fault: after a change of the address, a click found the button of the page before, which then vanished.
// Expected: each click hits the named button of the current page, once, and nothing else.
func TestClickHitsItsButton(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprint(w, restless) // the test fails without the page
	}))
	t.Cleanup(server.Close)
	b.open(server.URL)
	for i := range 20 {
		page := fmt.Sprint("#", i)
		b.goTo(page)
		b.click("Delete")
		if got, want := eval[string](b, "clicked.splice(0).join()"), "Delete on "+page; got != want {
			t.Errorf("clicked %q, want %q", got, want)
		}
	}
}
