package bench

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/model"
)

// filledBulk is a server with a set of packages.
func filledBulk(t *testing.T, count int) (*apiServer, *bulk) {
	t.Helper()
	server := startAPI(t)
	docs, err := newBulk("bench-test", count, 2048)
	if err != nil {
		t.Fatal(err)
	}
	if err := docs.fill(t.Context(), &Host{OpTimeout: testTimeout}, []string{server.addr}, 0, count); err != nil {
		t.Fatal(err)
	}
	return server, docs
}

// TestBulkBodies: each body is the package with that number, and all have the same size.
func TestBulkBodies(t *testing.T) {
	t.Parallel()
	docs, err := newBulk("bench-test", 20, 2048)
	if err != nil {
		t.Fatal(err)
	}
	for _, i := range []int{0, 1, 4, 5, 19} {
		body := docs.appendBody([]byte("before "), i, 7)[len("before "):]
		if len(body) != 2048 {
			t.Errorf("package %d has %d bytes, want 2048", i, len(body))
		}
		p, err := model.ParsePackage(body)
		if err != nil {
			t.Fatal(err)
		}
		tag := bulkTag
		if i%bulkFifth == 0 {
			tag = bulkFifthTag
		}
		if want := fmt.Sprintf("bench-test-%07d", i); p.Name != want || docs.path(i) != packagesPath+"/"+want {
			t.Errorf("package %d is named %s, path %s, want %s", i, p.Name, docs.path(i), want)
		}
		if len(p.Metadata.Tags) != 1 || p.Metadata.Tags[0] != tag || *p.Metadata.Description != "version 000000000007" {
			t.Errorf("package %d: got %v %q", i, p.Metadata.Tags, *p.Metadata.Description)
		}
	}
}

func TestBulkRecognises(t *testing.T) {
	t.Parallel()
	_, docs := filledBulk(t, 12)
	stored := func(i int, seq uint64) []byte {
		return append([]byte(`{"resource_version":3,`), docs.appendBody(nil, i, seq)[1:]...)
	}
	for i := range 12 {
		if seq, err := docs.recognise(i, stored(i, 9)); err != nil || seq != 9 {
			t.Errorf("package %d: got version %d, error %v, want 9", i, seq, err)
		}
	}
	other := stored(3, 9)
	if _, err := docs.recognise(4, other); err == nil {
		t.Error("package 3 was taken for package 4")
	}
	if _, err := docs.recognise(5, docs.appendBody(nil, 6, 1)); err == nil {
		t.Error("the other form was accepted")
	}
	for at := bytes.Index(other, []byte(`"name"`)); at < len(other); at++ {
		bad := bytes.Clone(other)
		bad[at] ^= 1
		if seq, err := docs.recognise(3, bad); err == nil && seq == 9 {
			t.Fatalf("byte %d was changed and nobody noticed: %s", at, bad[at-10:at+1])
		}
	}
	if err := docs.check(3, stored(3, 2), 1); err == nil {
		t.Error("a version that was never sent was accepted")
	}
	docs.docs[3].proposed.Store(5)
	if err := docs.check(3, stored(3, 2), 3); err == nil {
		t.Error("a version older than what was acknowledged was accepted")
	}
}

// TestBulkLoads: puts and gets do what they say, and notice what is wrong.
func TestBulkLoads(t *testing.T) {
	t.Parallel()
	server, docs := filledBulk(t, 12)
	h := &Host{OpTimeout: testTimeout}
	run := func() error {
		for _, w := range []*Workload{docs.puts(12, shortLoad.Clients), docs.gets(12)} {
			if _, err := w.runOnce(t, server.addr); err != nil {
				return err
			}
		}
		return docs.verify(t.Context(), h, []string{server.addr}, 12, 1)
	}
	if err := run(); err != nil {
		t.Fatal(err)
	}
	server.set(func(ctx *fasthttp.RequestCtx) {
		if ctx.IsGet() {
			ctx.SetBody(bytes.Replace(ctx.Response.Body(), []byte("Record.echo"), []byte("Record.Echo"), 1))
		}
	})
	if err := run(); err == nil || !strings.Contains(err.Error(), "wrong answer") {
		t.Errorf("got error %v, want a wrong answer", err)
	}
	server.set(func(ctx *fasthttp.RequestCtx) {
		if ctx.IsPut() {
			ctx.SetBodyString(`{"id":"bench-test-0000099","status":"updated"}`)
		}
	})
	if err := run(); err == nil || !strings.Contains(err.Error(), "wrong answer") {
		t.Errorf("got error %v, want a wrong answer", err)
	}
}

// TestBulkVerifyMisses: verification notices a missing package.
func TestBulkVerifyMisses(t *testing.T) {
	t.Parallel()
	server, docs := filledBulk(t, 6)
	server.mu.Lock()
	delete(server.docs, docs.name(4))
	server.mu.Unlock()
	h := &Host{OpTimeout: testTimeout}
	if err := docs.verify(t.Context(), h, []string{server.addr}, 6, 1); err == nil {
		t.Error("a package that is gone was not missed")
	}
	if err := docs.verify(t.Context(), h, []string{server.addr}, 6, 3); err != nil {
		t.Errorf("every third: %v", err)
	}
}

func TestBulkPages(t *testing.T) {
	t.Parallel()
	server, docs := filledBulk(t, 10)
	h := &Host{OpTimeout: testTimeout}
	w, err := docs.pages(t.Context(), h, server.addr, 10, 4, "")
	if err != nil {
		t.Fatal(err)
	}
	if got := len(w.open(0).(*pageOperation).pages); got != 2 {
		t.Errorf("got %d full pages, want 2", got)
	}
	if _, err := w.runOnce(t, server.addr); err != nil {
		t.Error(err)
	}
	server.mu.Lock()
	server.docs[docs.name(1)] = bytes.Replace(server.docs[docs.name(1)], []byte("1.0.0"), []byte("1.0.1"), 1)
	server.mu.Unlock()
	if err := w.runUntilWrong(t, server.addr); err == nil || !strings.Contains(err.Error(), "not the page") {
		t.Errorf("a page that was changed: got error %v", err)
	}
	server.mu.Lock()
	delete(server.docs, docs.name(5))
	server.mu.Unlock()
	if _, err := docs.pages(t.Context(), h, server.addr, 10, 4, ""); err == nil {
		t.Error("a package that is missing in the list was not missed")
	}
}

func TestLongestGap(t *testing.T) {
	t.Parallel()
	ms := func(times ...int) (acks []time.Duration) {
		for _, t := range times {
			acks = append(acks, time.Duration(t)*time.Millisecond)
		}
		return acks
	}
	acks := ms(0, 500, 510, 520, 900, 910, 1500)
	for name, tt := range map[string]struct{ from, to, want int }{
		"the gap begins before":       {515, 905, 380},
		"the gap ends after":          {905, 1000, 590},
		"what was before is not seen": {505, 515, 10},
		"nothing comes any more":      {1500, 2500, 1000},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := longestGap(acks, time.Duration(tt.from)*time.Millisecond, time.Duration(tt.to)*time.Millisecond)
			if want := time.Duration(tt.want) * time.Millisecond; got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}
	points := throughput(acks, 100*time.Millisecond)
	if len(points) != 16 || points[0][1] != 10 || points[5][1] != 30 || points[9][1] != 20 || points[15] != [2]float64{1.5, 10} {
		t.Errorf("got %v", points)
	}
}
