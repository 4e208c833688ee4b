package main

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/heapprofiler"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// TestLongTable: however many deployments there are, a hundred rows of them are in the
// document at most, and a row keeps its place under the pointer while all change.
func TestLongTable(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	p := newCompany(t, 2_000, 100)
	b.open(p.url + "/#/deployments")
	b.wait("rows", `document.querySelectorAll("tbody tr").length > 10`)
	changing, stop := context.WithCancel(t.Context())
	changed := make(chan int, 1)
	go func() { changed <- p.changeAll(changing, 2_000) }()
	eval[string](b, `(document.querySelector("input.filter").focus(), "")`)
	b.press("shop-0")
	b.wait("the filter's rows", `[...document.querySelectorAll("tbody a")].every(a => a.innerText.startsWith("shop-0"))`)
	eval[bool](b, `(scrollTo(0, 8000), true)`)
	b.wait("rows further down", `document.querySelector("tbody tr:not(.gap)").ariaRowIndex > 100`)
	for _, width := range []int64{1280, 360} {
		b.size(width, 740)
		b.wait("rows that fill the screen", `document.elementFromPoint(100, innerHeight - 10)?.closest("tbody tr:not(.gap)")`)
		if rows := eval[int](b, `document.querySelectorAll("tbody tr:not(.gap)").length`); rows > 100 {
			t.Errorf("%d rows are in the document, want 100 at most", rows)
		}
	}
	if edge := eval[float64](b, `Math.max(...[...document.querySelector("tbody tr:not(.gap)").cells].map(c => c.getBoundingClientRect().right))`); edge != 344 {
		t.Errorf("on a phone rows end at %v pixels, want 344: 16 before its edge", edge)
	}
	stop()
	if n := <-changed; n == 0 {
		t.Error("nothing changed meanwhile")
	}
}

// figures is for how long the console is measured with a large platform:
//
//	make ui-figures
var figures = flag.Duration("figures", 0, "measure the console with a large platform for a `TIME`")

// TestFigures measures what docs/performance.md says of the console: 10,000 deployments in
// 1,000 clusters, of which a hundred change each second, all the time.
func TestFigures(t *testing.T) {
	if *figures == 0 {
		return
	}
	b := newTab(t)
	p := newCompany(t, 10_000, 1_000)
	go p.changeAll(t.Context(), 10_000)
	b.do(chromedp.Func(func(ctx context.Context, t *chromedp.Target) error {
		_, err := cdp.Call(ctx, t, network.SetCacheDisabled, network.SetCacheDisabledParams{CacheDisabled: true})
		if err == nil {
			_, err = cdp.Call(ctx, t, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: watchful})
		}
		return err
	}))
	var first, typed, tasks []float64
	look := func() {
		long := eval[[]float64](b, "tasks.splice(0)")
		if len(long) > 0 && slices.Max(long) > 200 {
			t.Logf("a stutter at %q: %v ms", eval[string](b, "location.hash"), long)
		}
		tasks = append(tasks, long...)
	}
	for range 9 {
		b.open("about:blank")
		b.open(p.url + "/#/deployments")
		b.wait("rows", "firstRows > 0")
		first = append(first, eval[float64](b, "firstRows"))
		b.see("Live")
		look()
	}
	var picture, tree []float64
	for range 9 {
		b.open("about:blank")
		b.open(p.url)
		b.wait("the map", "firstPicture > 0")
		picture = append(picture, eval[float64](b, "firstPicture"))
		b.see("Live")
		look()
		b.open("about:blank")
		b.open(p.url + "/#/deployments/" + companyKey(11))
		b.wait("the tree", "firstPicture > 0")
		tree = append(tree, eval[float64](b, "firstPicture"))
		b.see("Live")
		look()
	}
	heap, rows := 0.0, 0
	pause := time.NewTicker(10 * time.Second) // people read, too
	defer pause.Stop()
	for end := time.Now().Add(*figures); time.Now().Before(end); <-pause.C {
		for _, route := range []string{"#/?map=zone", "#/packages/shop"} {
			b.goTo(route)
			<-pause.C
			look()
		}
		b.goTo("#/deployments")
		b.wait("the filter", `document.querySelector("input.filter")`)
		for _, word := range []string{"shop-01", "media-0099", "is:down", "cluster:north-12"} {
			for _, letter := range word {
				typed = append(typed, eval[float64](b, fmt.Sprintf(letterDrawn, quoted(string(letter)))))
				rows = max(rows, eval[int](b, `document.querySelectorAll("tbody tr:not(.gap)").length`))
			}
			b.goTo("#/deployments")
			b.wait("all rows", `document.querySelector("input.filter").value === ""`)
		}
		heap = max(heap, b.heap(false))
		look()
	}
	t.Logf("first rows: %s", spread(first, "ms"))
	t.Logf("first picture, the map: %s", spread(picture, "ms"))
	t.Logf("first picture, a tree: %s", spread(tree, "ms"))
	t.Logf("a letter, until its rows are drawn: %s", spread(typed, "ms"))
	t.Logf("tasks over 50 ms: %d; longest %s", len(tasks), spread(append(tasks, 0), "ms"))
	t.Logf("rows in the document: %d at most", rows)
	t.Logf("heap after %s: %.0f MB at most, %.0f MB in use", *figures, heap, b.heap(true))
}

// watchful notes when the first rows and the first picture are drawn, and every long task.
const watchful = `
window.firstRows = 0; window.firstPicture = 0; window.tasks = [];
new PerformanceObserver(l => l.getEntries().forEach(e => tasks.push(e.duration))).observe({type: "longtask", buffered: true});
function look(name, selector) {
	if (document.querySelector(selector)) requestAnimationFrame(() => setTimeout(() => window[name] = performance.now()));
	else requestAnimationFrame(() => look(name, selector));
}
if (location.hash === "#/deployments") look("firstRows", "tbody tr:nth-child(11)");
else look("firstPicture", ".map a:nth-child(1000), .tree");`

// letterDrawn is the time from a key to the end of the frame in which its effect is drawn.
const letterDrawn = `new Promise(done => {
	const field = document.querySelector("input.filter"), begun = performance.now();
	field.value += %s;
	field.dispatchEvent(new InputEvent("input", {bubbles: true}));
	requestAnimationFrame(() => setTimeout(() => done(performance.now() - begun)));
})`

// heap is how many megabytes the page's objects take, also without those that nobody needs.
func (b *tab) heap(collect bool) (megabytes float64) {
	b.Helper()
	b.do(chromedp.Func(func(ctx context.Context, t *chromedp.Target) error {
		if collect {
			if _, err := cdp.Call(ctx, t, heapprofiler.CollectGarbage, cdp.Empty{}); err != nil {
				return err
			}
		}
		usage, err := cdp.Call(ctx, t, runtime.GetHeapUsage, cdp.Empty{})
		megabytes = usage.UsedSize / 1e6
		return err
	}))
	return megabytes
}

// spread is the median of what was measured, and its ends.
func spread(all []float64, unit string) string {
	slices.Sort(all)
	at := func(share float64) float64 { return all[int(share*float64(len(all)-1))] }
	return strings.TrimSpace(fmt.Sprintf("median %.0f %s, %.0f to %.0f, of 100 are 99 below %.0f, of %d", at(0.5), unit, at(0), at(1), at(0.99), len(all)))
}

// changeAll changes a hundred of so many deployments a second, and returns how many it was.
func (p *platform) changeAll(ctx context.Context, deployments int) (changes int) {
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	states := []model.DeploymentState{model.StateMoving, model.StateRunning}
	for {
		select {
		case <-ctx.Done():
			return changes
		case <-tick.C:
		}
		i := changes * 37 % deployments
		observed, _ := observedAs(states[changes/deployments%2], []string{p.clusters[i%3].Name})
		_, err := p.store.Apply(ctx, storage.Request{Command: storage.RecordUnitStatus{Deployment: companyKey(i), Generation: 1, Observed: &observed}})
		if err != nil && ctx.Err() == nil {
			p.Errorf("change %s: %v", companyKey(i), err)
			return changes
		}
		changes++
	}
}
