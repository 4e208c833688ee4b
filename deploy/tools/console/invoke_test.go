package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

func (talkingPods) RunningGrid(_ context.Context, unit model.UnitStatus) (model.RunningGrid, error) {
	methods := map[string]model.GridMethod{"open": {}, "close": {}}
	return model.RunningGrid{Cluster: unit.Cluster, Collections: []model.GridCollection{{Name: "shop.Cart", Partitions: 1, Held: []uint32{0}, Methods: methods}}}, nil
}

// Invoke answers with the number of the call and what it got. The method close fails with bytes
// that are no text.
func (k talkingPods) Invoke(_ context.Context, grid model.RunningGrid, _ string, call model.Call) (model.CallResult, error) {
	n := k.calls.Add(1)
	if call.Method == "close" {
		return model.CallResult{Status: model.CallAppError, Payload: []byte{0xff, 0, '<'}}, nil
	}
	return model.CallResult{Status: model.CallOkay, Payload: fmt.Appendf(nil, "call %d of %s in %s: %s", n, call.Object, grid.Cluster, call.Payload)}, nil
}

// fill replaces the content of a field of the form.
func (b *tab) fill(name, value string) {
	b.Helper()
	field := `document.querySelector(".invoke [name=` + name + `]")`
	b.wait("the field "+name, field)
	eval[bool](b, `(e => (e.value = `+quoted(value)+`, e.dispatchEvent(new Event("input"))))(`+field+`)`)
}

func TestInvoke(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	p := newPlatform(t, func(c *httpapi.Config) { c.Gateway.URL = "http://gateway.example" })
	p.addClusters(3)
	p.addPackages()
	p.deploy(0, "cart", model.StateRunning)
	b.open(p.url)
	b.goTo("#/deployments/cart")
	b.click("Invoke")
	b.see("POST http://gateway.example/api/class/shop.Cart/0/objects/ID/invokes/open")
	b.fill("object", "c1")
	b.fill("data", "<b>it's</b>")
	b.see(`oprc-pm invoke cart open --object c1 --data '<b>it'\''s</b>'`, "/0/objects/c1/invokes/open")
	b.click("Call")
	b.see("OKAY", "call 1 of c1 in north-01: <b>it's</b>", " ms")
	b.bothSchemes("invoke")
	// The second click of a double click does not count, even if the answer is there.
	eval[bool](b, `document.querySelector(".invoke .buttons button").dispatchEvent(new MouseEvent("click", {detail: 2}))`)

	_, unit := observedAs(model.StateRunning, []string{"south-01"})
	unit.ID, unit.DeploymentKey, unit.Cluster, unit.Generation = "cart-s", "cart", "south-01", 1
	p.apply(storage.RecordUnitStatus{Deployment: "cart", Generation: 1, Put: []model.UnitStatus{unit}}, nil)
	b.enterInto(".invoke [aria-label=Cluster]", "south-01")
	b.fill("data", "@x")
	b.see("printf %s '@x' | oprc-pm invoke cart open --object c1 --cluster south-01 --data @-")
	b.click("Call")
	b.see("call 2 of c1 in south-01: @x")

	b.fill("method", "close")
	b.see("oprc-pm invoke cart close")
	b.click("Call")
	b.see("APP_ERROR", "3 bytes, binary", "ff 00 3c")
	b.bothSchemes("invoke-failed")
	b.loadAxe()
	if found := b.violations(); len(found) > 0 {
		t.Errorf("violations: %q", found)
	}
	b.fill("object", "a b")
	b.see("--object 'a b'")
	b.click("Call")
	b.see("the id of an object must have")
	b.wait("the former answer is gone", `!document.body.innerText.includes("APP_ERROR")`)
}

// Fault: the connection ends while a method runs, as when the node dies behind a Service. A browser
// then sends the request again by itself.
// Expected: the method runs once, and the page says that it may have run.
func TestLostAnswerRepeatsNoCall(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	p := newPlatform(t, nil)
	p.addClusters(3)
	p.addPackages()
	p.deploy(0, "cart", model.StateRunning)
	b.open(losingAnswers(t, p.url))
	b.goTo("#/deployments/cart/invoke")
	b.fill("object", "c1")
	b.see("--object c1")
	b.click("Call")
	b.see("The method may have run")
	if got := p.calls.Load(); got != 1 {
		t.Errorf("the method ran %d times, want once", got)
	}
}

// losingAnswers relays connections to a server, and ends each one in place of a method's answer.
func losingAnswers(t *testing.T, url string) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var relays sync.WaitGroup
	t.Cleanup(func() { _ = listener.Close(); relays.Wait() })
	relay := func(browser net.Conn) {
		defer browser.Close()
		server, err := net.Dial("tcp", strings.TrimPrefix(url, "http://"))
		if err != nil {
			return
		}
		defer server.Close()
		defer context.AfterFunc(t.Context(), func() { _ = server.Close() })()
		relays.Go(func() { _, _ = io.Copy(server, browser) })
		for buffer := make([]byte, 64<<10); ; {
			n, err := server.Read(buffer)
			part, lost := buffer[:n], bytes.Contains(buffer[:n], []byte(model.HeaderCallStatus+": "))
			if lost {
				part, _, _ = bytes.Cut(part, []byte("HTTP/1.1 200"))
			}
			if _, failed := browser.Write(part); failed != nil || err != nil || lost {
				return
			}
		}
	}
	relays.Go(func() {
		for {
			browser, err := listener.Accept()
			if err != nil {
				return
			}
			relays.Go(func() { relay(browser) })
		}
	})
	return "http://" + listener.Addr().String()
}
