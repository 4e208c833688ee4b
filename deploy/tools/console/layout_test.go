package main

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
)

// layoutTools are the scripts that TestLayout adds to the page. They know roles and texts, and no classes.
const layoutTools = `{
const all = (selector, root = document) => [...root.querySelectorAll(selector)].filter(e => e.checkVisibility({visibilityProperty: true}));
const nameOf = e => (e.ariaLabel || e.labels?.[0]?.innerText || e.innerText || e.tagName).trim().split("\n")[0].replace(/….*/, "…");
const dialog = () => document.querySelector("dialog[open]");

// The page is at rest when it waits for no answer, and has not changed for three frames.
let waiting = 0, changes = 0;
for (const [owner, name] of [[window, "fetch"], [Response.prototype, "json"], [Response.prototype, "text"]]) {
	const real = owner[name];
	owner[name] = function (...args) { waiting++; return real.apply(this, args).finally(() => { waiting--; changes++; }); };
}
new MutationObserver(() => changes++).observe(document.body, {subtree: true, childList: true});
const atRest = async () => {
	const before = changes;
	for (let i = 0; i < 3; i++) await new Promise(requestAnimationFrame);
	return !waiting && changes === before && !document.querySelector(".loading");
};

// An opener shows more and changes nothing: the name of one that opens a dialog ends in an ellipsis.
const openers = () => dialog() ? [] : all("button:enabled, details:not([open]) > summary").filter(e => !e.matches("button") || e.ariaExpanded === "false" || nameOf(e).endsWith("…"));
const shut = () => { dialog()?.close(); all("button[aria-expanded=true], details[open] > summary").forEach(e => e.click()); };

// pieces lists each control and each line of text, with the part of its box that no ancestor hides.
const pieces = root => {
	const found = all("button, input, select, textarea", root).map(e => ({e, control: true, name: e.localName + ' "' + nameOf(e) + '"', box: e.getBoundingClientRect()}));
	const texts = document.createTreeWalker(root, NodeFilter.SHOW_TEXT), range = new Range();
	for (let text; text = texts.nextNode();) {
		const e = text.parentElement;
		if (!text.data.trim() || e.closest("select, textarea") || !e.checkVisibility({visibilityProperty: true, opacityProperty: true})) continue;
		range.selectNode(text);
		for (const box of range.getClientRects()) found.push({e, text, name: 'text "' + text.data.trim().slice(0, 40) + '"', box});
	}
	return found.map(({box: {left, right, top, bottom, height}, ...piece}) => {
		// The box of a text is higher than its letters.
		if (!piece.control) { top += height / 6; bottom -= height / 6; }
		for (let up = piece.control ? piece.e.parentElement : piece.e; up !== root; up = up.parentElement) {
			const style = getComputedStyle(up), edge = up.getBoundingClientRect();
			if (style.overflowX !== "visible") {
				piece.cut ||= piece.control && /hidden|clip/.test(style.overflowX) && (left < edge.left - 1 || right > edge.right + 1);
				left = Math.max(left, edge.left); right = Math.min(right, edge.right);
			}
			if (style.overflowY !== "visible") { top = Math.max(top, edge.top); bottom = Math.min(bottom, edge.bottom); }
			// A menu may cover the page, because it floats and is opaque.
			if (/absolute|fixed/.test(style.position) && style.backgroundColor.startsWith("rgb(") && up.querySelector("a, button")) piece.menu ??= up;
		}
		return {...piece, left, right, top, bottom};
	}).filter(p => p.right - p.left > 1 && p.bottom - p.top > 1 && p.right > -500); // the rest is for screen readers
};

// gaps gives the space between two boxes on each axis. It is negative where they overlap.
const gaps = (a, b) => [Math.max(a.left, b.left) - Math.min(a.right, b.right), Math.max(a.top, b.top) - Math.min(a.bottom, b.bottom)];
const distance = (a, b) => Math.round(Math.hypot(...gaps(a, b).map(gap => Math.max(0, gap))));

const overflows = (root, shown) => {
	const page = document.documentElement, edge = root.getBoundingClientRect(), faults = [];
	if (page.scrollWidth > page.clientWidth) faults.push("the page scrolls sideways by " + (page.scrollWidth - page.clientWidth) + " px");
	if (dialog() && (edge.left < 0 || edge.top < 0 || edge.right > innerWidth || edge.bottom > innerHeight)) faults.push("the dialog leaves the screen");
	if (dialog() && root.scrollWidth > root.clientWidth) faults.push("the dialog scrolls sideways");
	for (const p of shown) {
		const holder = !p.control && p.e.closest("button") || root, box = holder.getBoundingClientRect();
		const below = holder !== document.body && getComputedStyle(holder).overflowY === "visible" && p.bottom > box.bottom + 1;
		if (p.left < box.left - 1 || p.right > box.right + 1 || below) faults.push(p.name + " leaves its " + holder.localName);
		if (p.cut) faults.push(p.name + " is cut off");
	}
	return faults;
};

// A text that ends in an ellipsis has two boxes in one place.
const overlaps = shown => shown.flatMap((a, i) => shown.slice(i + 1)
	.filter(b => Math.max(...gaps(a, b)) < -1 && a.menu === b.menu && (a.control ? !a.e.contains(b.e) : a.text !== b.text))
	.map(b => a.name + " overlaps " + b.name));

const strays = shown => shown.filter(p => p.control).flatMap(p => {
	const faults = [], width = p.right - p.left, height = p.bottom - p.top, tick = p.e.matches("[type=checkbox], [type=radio]");
	if (tick && Math.max(width, height) > 28) faults.push(p.name + " is huge: " + Math.round(width) + " by " + Math.round(height) + " px");
	// The browser draws a checkbox as a square in the middle of its box.
	const margin = tick ? Math.max(0, width - height) / 2 : 0, drawn = {...p, left: p.left + margin, right: p.right - margin};
	const labels = shown.filter(t => !t.control && t.menu === p.menu && t.e.closest("label")?.control)
		.map(t => ({name: t.name, own: t.e.closest("label").control === p.e, far: distance(drawn, t)})).sort((a, b) => a.far - b.far);
	const own = labels.find(l => l.own);
	if (own?.far > 24) faults.push(p.name + " is " + own.far + " px from its label");
	const rival = own && labels.find(l => !l.own && l.far <= own.far);
	if (rival) faults.push(p.name + " is " + own.far + " px from its label, and " + rival.far + " px from " + rival.name);
	return faults;
});

window.layout = {
	atRest, shut,
	hasMenu: () => pieces(document.body).some(p => p.menu),
	links: selector => all(selector).map(a => [nameOf(a), a.hash]),
	openers: () => openers().map(nameOf),
	open: name => { const e = openers().find(e => nameOf(e) === name); e?.click(); return e; },
	faults: () => {
		scrollTo(0, 0); // a header that sticks may cover what has scrolled
		const root = dialog() ?? document.body, shown = pieces(root);
		return [...new Set([...overflows(root, shown), ...overlaps(shown), ...strays(shown)])];
	},
};
}; true`

// tour looks at the views of the console: its pages, tabs, menus and dialogs.
type tour struct {
	*tab
	// seen has the names of the views so far.
	seen []string
}

// TestLayout holds every view to WCAG and to the rules of layout, on a wide and on a narrow screen.
// With -pictures it saves each of them as layout-VIEW-WIDTH-SCHEME.png.
//
// Fault: the checkboxes of the Logs tab were as large as text fields, and stood far from their labels.
// Expected: nothing overlaps or overflows, and each control is beside its own label.
func TestLayout(t *testing.T) {
	t.Parallel()
	b := &tour{tab: newTab(t)}
	p := newProgram(t, "--as", "platform")
	b.enter(p.url, "All is well")
	// With a second revision there is something to compare and to roll back to.
	example := p.send(http.MethodGet, p.url+"/api/v1/packages/example", "", "")
	p.send(http.MethodPost, p.url+"/api/v1/apply", "application/json", strings.ReplaceAll(example, `"container_image":"`, `"container_image":"mirror.example.com/`))
	p.until("the second revision runs", func() error {
		answer := p.send(http.MethodGet, p.url+"/api/v1/deployments/Record/revisions", "", "")
		if strings.Count(answer, `"good_since"`) < 2 {
			return fmt.Errorf("the revisions are %s", answer)
		}
		return nil
	})

	for _, link := range eval[[][]string](b.tab, `layout.links("nav a")`) {
		b.page(link[0], link[1])
	}
	b.goTo("#/deployments/Record")
	b.see("1/1 pods ready, image mirror.example.com/")
	b.page("deployment", "#/deployments/Record")
	b.page("package", "#/packages/example")
	b.goTo("#/clusters/oaas-1")
	b.wait("the time of the latest probe", `document.querySelector(".facts time")`)
	b.page("cluster", "#/clusters/oaas-1")
	b.page("missing", "#/deployments/none")

	b.goTo("#/apply")
	b.click(editor)
	b.paste(twoChanges + "odgm: {collections: [second]}\n")
	b.see("Apply 2 changes", "another unit first receives its objects", "in place and keeps its objects")
	b.look("apply preview")
	b.shortcut("k", 2) // with Ctrl
	b.wait("the search", `document.activeElement.closest("dialog")`)
	b.press("oaas")
	b.wait("a hit", `document.querySelector("dialog [role=option]")`)
	b.look("search")

	// One node has nobody to hand over to, and asks for no token.
	team := newTeamWith(t, func(c *httpapi.Config) { c.Auth = config.AuthEnforce })
	token := team.token(model.RoleAdmin)
	b.enter(team.url+"/#/control-plane", "Sign in")
	b.look("sign in")
	b.signIn(token)
	b.see("node-3", "Role: admin")
	b.wait("the whole navigation", `(nav => nav.scrollWidth <= nav.clientWidth)(document.querySelector("header nav"))`)
	b.page("three servers", "#/control-plane")

	// The tour finds most views by itself, so it could miss them in silence.
	for _, want := range []string{"overview", "deployment-logs", "package-yaml", "deployment.*roll-back", "deployment.*delete", "package.*delete", "cluster.*drain", "cluster.*delete", "leader"} {
		if !slices.ContainsFunc(b.seen, regexp.MustCompile(want).MatchString) {
			t.Errorf("no view matches %q: %q", want, b.seen)
		}
	}
}

// enter loads the console, and waits until it shows a text.
func (b *tour) enter(url, text string) {
	b.Helper()
	b.open(url)
	b.see(text)
	b.loadAxe()
	eval[bool](b.tab, layoutTools)
}

func (b *tour) rest() {
	b.Helper()
	b.wait("the page is at rest", "layout.atRest()")
}

// page looks at a page, at each of its tabs, and at all that their buttons open.
func (b *tour) page(name, route string) {
	b.Helper()
	opened := map[string]bool{} // the tabs share the buttons above them
	b.goTo(route)
	b.explore(name, nil, opened)
	for _, link := range eval[[][]string](b.tab, `layout.links("main nav a")`) {
		if strings.HasPrefix(link[1], route+"/") {
			b.goTo(link[1])
			b.explore(name+" "+link[0], nil, opened)
		}
	}
}

// explore presses a sequence of buttons, looks at the result, and goes on with the openers that are new there.
func (b *tour) explore(name string, buttons []string, opened map[string]bool) {
	b.Helper()
	for _, button := range buttons {
		b.wait("finding "+button, "layout.open("+quoted(button)+")")
		if strings.HasSuffix(button, "…") {
			b.wait("the dialog of "+button, `document.querySelector("dialog[open]")`)
		}
	}
	b.look(name + " " + strings.Join(buttons, " "))
	var next []string
	for _, button := range eval[[]string](b.tab, "layout.openers()") {
		if !opened[button] {
			opened[button] = true
			next = append(next, button)
		}
	}
	if len(buttons) > 0 {
		eval[bool](b.tab, "layout.shut(), true")
		b.rest()
	}
	for _, button := range next {
		b.explore(name, append(slices.Clone(buttons), button), opened)
	}
}

// look checks what the browser shows now. It ends on the wide screen, which has all buttons.
func (b *tour) look(name string) {
	b.Helper()
	name = strings.Join(regexp.MustCompile(`\w+`).FindAllString(strings.ToLower(name), -1), "-")
	b.seen = append(b.seen, name)
	for _, width := range []int64{390, 1280} {
		b.size(width, 800)
		b.rest()
		for _, fault := range eval[[]string](b.tab, "layout.faults()") {
			b.Errorf("%s, %d px: %s", name, width, fault)
		}
		// What is dark differs in colours only.
		for scheme, rules := range map[string][]string{"light": nil, "dark": {"color-contrast"}} {
			b.scheme(scheme)
			b.wait("the colours are final", `!document.getAnimations().some(a => a instanceof CSSTransition)`)
			for _, violation := range b.violations(rules...) {
				// An open menu may cover a part of a link.
				if !strings.Contains(violation, "partially obscured") || !eval[bool](b.tab, `layout.hasMenu()`) {
					b.Errorf("%s, %d px, %s: %s", name, width, scheme, violation)
				}
			}
		}
		if *pictures != "" {
			b.size(width, eval[int64](b.tab, `document.querySelector("dialog[open]") ? innerHeight : document.documentElement.scrollHeight`))
			b.bothSchemes(fmt.Sprintf("layout-%s-%d", name, width))
		}
	}
}
