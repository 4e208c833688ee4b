package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
)

// patience is how long a test waits for something that must happen.
const patience = time.Minute

// findBrowser returns the program, or skips the test: the gate installs one, others need
// not have it.
func findBrowser(t testing.TB) string {
	t.Helper()
	// The first is the same engine without the browser's own windows, which take seconds to start.
	for _, name := range []string{"chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	const missing = "there is no browser: install Debian's package chromium-headless-shell"
	if os.Getenv("CI") != "" {
		t.Fatal(missing)
	}
	t.Skip(missing)
	return ""
}

// tab is a browser with one tab, as a person uses it: by what can be seen there.
type tab struct {
	testing.TB
	ctx context.Context
	// clicks counts those of the mouse.
	clicks int
}

// newTab opens a browser of its own, which asks nobody but the pages it is sent to.
func newTab(t testing.TB) *tab {
	t.Helper()
	options := append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(findBrowser(t)), chromedp.UserDataDir(t.TempDir()), chromedp.DisableGPU,
		chromedp.Flag("disable-component-update", true), chromedp.Flag("disable-domain-reliability", true),
		chromedp.Flag("lang", "en-GB"),
	)
	if os.Geteuid() == 0 {
		options = append(options, chromedp.NoSandbox)
	}
	ctx, endBrowser := chromedp.NewExecAllocator(context.Background(), options...)
	t.Cleanup(endBrowser)
	ctx, endTab := chromedp.NewContext(ctx)
	t.Cleanup(endTab)
	if err := chromedp.Do(ctx); err != nil { // the browser lives as long as this context
		t.Fatalf("start the browser: %v", err)
	}
	return (&tab{TB: t, ctx: ctx}).prepare()
}

// another opens one more tab in the same browser.
func (b *tab) another() *tab {
	b.Helper()
	ctx, end := chromedp.NewContext(b.ctx)
	b.Cleanup(end)
	if err := chromedp.Do(ctx); err != nil {
		b.Fatalf("open a tab: %v", err)
	}
	return (&tab{TB: b.TB, ctx: ctx}).prepare()
}

// prepare gives a new tab its size, and the script that wait and click need.
func (b *tab) prepare() *tab {
	b.Helper()
	b.do(chromedp.Func(func(ctx context.Context, t *chromedp.Target) error {
		_, err := cdp.Call(ctx, t, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: trackAddress})
		return err
	}))
	return b.size(1280, 800)
}

// trackAddress runs in every document. The browser tells a page about a new address some time after the
// change, and until then the old page is still there. The promise "drawn" waits for the new one.
const trackAddress = `navigation.addEventListener("navigate", event => {
	if (event.hashChange) window.drawn = new Promise(done => addEventListener("hashchange", () => requestAnimationFrame(done), {once: true}));
});`

// whenDrawn evaluates an expression on the page that belongs to the current address.
func whenDrawn(expression string) string {
	return "Promise.resolve(window.drawn).then(() => (" + expression + "))"
}

func (b *tab) do(steps ...chromedp.Action[chromedp.Void]) {
	b.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, patience)
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		b.Fatal(err)
	}
}

func (b *tab) size(width, height int64) *tab {
	b.Helper()
	b.do(chromedp.EmulateViewport(width, height))
	return b
}

// scheme is light or dark.
func (b *tab) scheme(name string) {
	b.Helper()
	b.do(chromedp.Func(func(ctx context.Context, t *chromedp.Target) error {
		_, err := cdp.Call(ctx, t, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
			Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: name}},
		})
		return err
	}))
}

func (b *tab) open(url string) {
	b.Helper()
	url = b.throughFront(url)
	b.do(chromedp.Navigate(url))
}

func (b *tab) reload() {
	b.Helper()
	b.do(chromedp.Reload())
}

// goTo changes the address after the #, as a link that somebody sent.
func (b *tab) goTo(route string) {
	b.Helper()
	eval[bool](b, "location.hash = "+quoted(route)+"; "+whenDrawn("true"))
}

// eval runs a script in the page.
func eval[T any](b *tab, script string) T {
	b.Helper()
	value, err := tryEval[T](b, script)
	if err != nil {
		b.Fatalf("%v, in: %.200s", err, script)
	}
	return value
}

func tryEval[T any](b *tab, script string) (T, error) {
	ctx, cancel := context.WithTimeout(b.ctx, patience)
	defer cancel()
	return chromedp.Run(ctx, chromedp.Evaluate[T](script, chromedp.EvalAwaitPromise))
}

func quoted(text string) string {
	encoded, _ := json.Marshal(text)
	return string(encoded)
}

// wait waits until an expression, or what it promises, is true. While a page comes and goes it may fail.
func (b *tab) wait(what, expression string) {
	b.Helper()
	b.until(what, func() (bool, error) { return tryEval[bool](b, whenDrawn(expression)+".then(Boolean)") })
}

// until tries something again and again until it succeeds.
func (b *tab) until(what string, try func() (bool, error)) {
	b.Helper()
	deadline := time.NewTimer(patience)
	defer deadline.Stop()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		holds, err := try()
		if err == nil && holds {
			return
		}
		select {
		case <-tick.C:
		case <-deadline.C:
			b.Fatalf("%s: not within %s (%v). The page shows:\n%s", what, patience, err, b.text())
		}
	}
}

// text is what can be read on the page.
func (b *tab) text() string {
	b.Helper()
	return eval[string](b, "document.body.innerText")
}

// see waits until the page shows a text.
func (b *tab) see(texts ...string) {
	b.Helper()
	for _, text := range texts {
		b.wait(fmt.Sprintf("seeing %q", text), "document.body.innerText.includes("+quoted(text)+")")
	}
}

// named finds the first link, button or field in sight that is called so.
const named = `(name => [...document.querySelectorAll("a, button, input, select, summary, textarea")].find(e =>
	e.checkVisibility() && !e.disabled && e.ariaDisabled !== "true" && (e.getAttribute("aria-label") ?? e.innerText).trim() === name))`

// aim returns a point in an element, or nothing if there is no element. A live page can change before the
// mouse arrives. So the next click is stopped if it hits something else, and "missed" stays true.
const aim = `(e => {
	if (!e) return [];
	window.missed = true;
	window.aiming?.abort();
	window.aiming = new AbortController();
	addEventListener("click", event => {
		missed = !e.contains(event.target);
		if (missed) event.preventDefault(), event.stopImmediatePropagation();
	}, {capture: true, once: true, signal: aiming.signal});
	e.scrollIntoView({block: "center"});
	const r = e.getBoundingClientRect();
	return [r.x + Math.min(r.width / 2, 20), r.y + r.height / 2];
})`

// click clicks with the mouse on what is called so. As a person does, it aims again after a miss.
func (b *tab) click(name string) {
	b.Helper()
	b.until("clicking "+name, func() (bool, error) {
		at, err := tryEval[[]float64](b, whenDrawn(aim+"("+named+"("+quoted(name)+"))"))
		if len(at) == 0 {
			return false, err
		}
		b.do(chromedp.MouseClickXY(at[0], at[1]))
		// The script fails only if the document is being replaced, and a click that missed replaces none.
		missed, _ := tryEval[bool](b, whenDrawn("window.missed === true"))
		return !missed, nil
	})
	b.clicks++
}

// press presses keys, one after the other.
func (b *tab) press(keys string) {
	b.Helper()
	b.do(chromedp.KeyEvent(keys))
}

// signIn shows a token, once the page asks for one.
func (b *tab) signIn(token string) {
	b.Helper()
	b.wait("the field of the token", `document.activeElement.id === "token"`)
	b.press(token + "\r")
}

// shortcut presses a key as a browser does: what handles it can keep it from being written.
func (b *tab) shortcut(key string, modifiers int64) {
	b.Helper()
	text := key
	if modifiers != 0 {
		text = ""
	}
	b.do(chromedp.Func(func(ctx context.Context, t *chromedp.Target) error {
		_, err := cdp.Call(ctx, t, input.DispatchKeyEvent, input.DispatchKeyEventParams{Type: "keyDown", Key: key, Text: text, Modifiers: modifiers})
		return err
	}))
}

// focused is what the keyboard is at.
func (b *tab) focused() string {
	b.Helper()
	return eval[string](b, `(document.activeElement?.getAttribute("aria-label") ?? document.activeElement?.innerText ?? "").trim()`)
}

// tabTo moves on with the Tab key until it is at what is called so.
func (b *tab) tabTo(name string) {
	b.Helper()
	for range 60 {
		b.press("\t")
		if b.focused() == name {
			return
		}
	}
	b.Fatalf("the Tab key does not lead to %q. The page shows:\n%s", name, b.text())
}

// violations are what axe finds against WCAG A and AA, or only against the named rules.
func (b *tab) violations(rules ...string) []string {
	b.Helper()
	only := `["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa"]`
	if len(rules) > 0 {
		only = `{type: "rule", values: ["` + strings.Join(rules, `", "`) + `"]}`
	}
	return eval[[]string](b, `axe.run(document, {runOnly: `+only+`}).then(r =>
		r.violations.map(v => v.id + ": " + v.help + "\n  " + v.nodes.slice(0, 3).map(n => n.html + "\n  " + n.failureSummary).join("\n  ")))`)
}

// loadAxe brings axe-core, which npm ci installs, into the page.
func (b *tab) loadAxe() {
	b.Helper()
	script, err := os.ReadFile("../../../httpapi/ui/node_modules/axe-core/axe.min.js")
	if err != nil {
		b.Fatalf("run make ui-modules: %v", err)
	}
	eval[bool](b, string(script)+"\n;true")
}

// shoot writes what is seen into a file.
func (b *tab) shoot(path string) {
	b.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, patience)
	defer cancel()
	picture, err := chromedp.Run(ctx, chromedp.CaptureScreenshot())
	if err == nil {
		err = os.WriteFile(path, picture, 0o644)
	}
	if err != nil {
		b.Fatalf("%s: %v", path, err)
	}
}
