package control

import (
	"bytes"
	"fmt"
	"io"
	"log"
	"math"
	"net/http"
	"net/http/httputil"
	"net/url"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/health"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/backup"
)

// TestFenceAfterARestore restores what a cluster in a late term made into one that
// begins to count: the CRMs, which have seen that term, obey all the same.
//
// Fault: CRMs have seen a larger term.
// Expected: The fence outgrows it.
func TestFenceAfterARestore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const late = 5000
		w := newWorld(t, 2)
		w.overGRPC("c1")
		stop := w.lead(2)
		w.waitFor(model.ClusterHealthy, w.names...)
		w.deploy("early", func(d *model.Deployment) { d.TargetEnvs = w.names })
		w.settled()
		for _, name := range w.names {
			if err := w.sims[name].SetTerm(late); err != nil {
				t.Fatal(err)
			}
		}
		until(t, "the CRMs to refuse a leader of a low term", func() bool { return w.refused(w.names...) }, w.history)
		stop()

		var file bytes.Buffer
		_, err := w.store.View(t.Context(), storage.ReadOptions{}, func(r storage.Reader) error {
			_, err := backup.Write(t.Context(), &file, backup.Header{CreatedAt: time.Now(), Index: w.store.Status().AppliedIndex, Term: late}, r)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		if _, _, err := backup.Restore(t.Context(), w.store, bytes.NewReader(file.Bytes()), backup.RestoreOptions{Force: true}); err != nil {
			t.Fatal(err)
		}
		w.lead(1)
		w.deploy("later", func(d *model.Deployment) { d.TargetEnvs = w.names })
		w.settled()
		for _, name := range w.names {
			if term := w.sims[name].Term(); term <= late {
				t.Errorf("%s has seen term %d, want one after %d", name, term, late)
			}
		}
	})
}

// refused tells whether clusters are recorded as refusing our term.
func (w *world) refused(names ...string) bool {
	for _, name := range names {
		if h := w.health()[name]; h.Status != model.ClusterDegraded || h.Reason != health.ReasonTermRefused {
			return false
		}
	}
	return true
}

// besides is another control plane, with a store of its own, for the same clusters.
func (w *world) besides() *world {
	other := newWorld(w.t, 0)
	other.names, other.sims, other.network, other.crmCfg, other.cfg.Health = w.names, w.sims, w.network, w.crmCfg, w.cfg.Health
	return other
}

// through puts a proxy in front of a cluster. The proxy can modify requests and responses.
func (w *world) through(name string, ask func(*http.Request), answer func(*http.Response)) {
	w.t.Helper()
	behind, err := url.Parse(w.crmCfg.Clusters[name].BaseURL)
	if err != nil {
		w.t.Fatal(err)
	}
	proxy := w.network.Serve(w.t, &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(behind); ask(r.Out) },
		ModifyResponse: func(r *http.Response) error {
			answer(r)
			return nil
		},
		Transport: w.network.Transport(), ErrorLog: log.New(io.Discard, "", 0),
	})
	w.crmCfg.Clusters[name] = crm.DefaultClusterConfig(name, proxy)
}

// Ways in which CRMs differ that know terms.
const headerTerm = "X-Oprc-Term"

func looksAtAll(*http.Request) {}

func looksAtChanges(r *http.Request) {
	if r.Method == http.MethodGet {
		r.Header.Del(headerTerm)
	}
}

func namesTerm(*http.Response) {}

func hidesTerm(r *http.Response) { r.Header.Del(headerTerm) }

// TestNewControlPlaneTakesOver: the CRMs of an old control plane obey a new one that was filled
// from an export. The old one keeps running, but is refused from then on, even after it elects a
// new leader, and reports that.
func TestNewControlPlaneTakesOver(t *testing.T) {
	t.Parallel()
	overHTTP := func(ask func(*http.Request), answer func(*http.Response)) func(*world) {
		return func(w *world) {
			for _, name := range w.names {
				w.through(name, ask, answer)
			}
		}
	}
	for name, test := range map[string]struct {
		crms     func(w *world)
		old, new uint64
	}{
		"HTTP":                           {func(*world) {}, 7000, 1},
		"gRPC":                           {func(w *world) { w.overGRPC("c0"); w.overGRPC("c1") }, 7000, 1},
		"equal terms":                    {func(w *world) { w.overGRPC("c1") }, 2, 2},
		"no term is named":               {overHTTP(looksAtAll, hidesTerm), 7000, 2},
		"equal terms, none is named":     {overHTTP(looksAtAll, hidesTerm), 2, 2},
		"changes only":                   {overHTTP(looksAtChanges, namesTerm), 7000, 2},
		"changes only, no term is named": {overHTTP(looksAtChanges, hidesTerm), 5 << 20, 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				old := newWorld(t, 2)
				test.crms(old)
				takeOver(t, old, test.old, test.new)
			})
		})
	}
}

func takeOver(t *testing.T, old *world, oldTerm, newTerm uint64) {
	t.Helper()
	everywhere := func(d *model.Deployment) { d.TargetEnvs = []string{"c0", "c1"} }
	stop := old.lead(oldTerm)
	old.waitFor(model.ClusterHealthy, old.names...)
	old.deploy("cart", everywhere)
	old.settled()
	if got := old.events(health.EventClaimed); len(got) != 0 {
		t.Errorf("claims by the first one: got %v, want none", got)
	}

	young := old.besides()
	young.lead(newTerm)
	young.deploy("cart", everywhere) // before anything is known of the clusters
	young.settled()
	old.deploy("late", everywhere)
	until(t, "the old one to be refused", func() bool { return old.refused(old.names...) }, old.history)
	stop()
	old.lead(oldTerm + 1)
	looks := func(name string) uint64 { return old.sims[name].Counts()["records"] }
	old.looked(looks, 10)
	if !old.refused(old.names...) {
		t.Errorf("the old one after a change of leader: got %+v, want it refused", old.health())
	}
	young.deploy("another", everywhere)
	young.settled()
	for _, name := range young.names {
		if h := young.health()[name]; h.Status != model.ClusterHealthy {
			t.Errorf("%s for the new one: got %s %s, want Healthy", name, h.Status, h.Message)
		}
		if got := len(young.sims[name].Units()); got != 2 {
			t.Errorf("%s: got %d units, want those of 2 deployments", name, got)
		}
	}
	if got := len(young.events(health.EventClaimed)); got != 2 {
		t.Errorf("claims by the new one: got %d, want one for each cluster", got)
	}
	if got := old.events(health.EventClaimed); len(got) != 0 {
		t.Errorf("claims by the old one: got %v, want none", got)
	}
}

// TestCRMsWithoutTerms: they obey whoever calls. Nobody is refused, nobody claims anything.
//
// Fault: A CRM knows no terms, has two names, or names an absurd term.
// Expected: The first obeys any caller. The names of the second do not fence each other off. The
// third does not affect the terms that other CRMs are shown.
func TestCRMsWithoutTerms(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		old := newWorld(t, 1)
		old.through("c0", func(r *http.Request) { r.Header.Del(headerTerm) }, hidesTerm)
		target := func(d *model.Deployment) { d.TargetEnvs = old.names }
		old.lead(9)
		old.deploy("cart", target)
		old.settled()
		young := old.besides()
		young.lead(2)
		young.deploy("cart", target)
		young.settled()
		for _, w := range []*world{old, young} {
			if h := w.health()["c0"]; h.Status != model.ClusterHealthy || h.Fence == nil || h.Fence.Base != 0 {
				t.Errorf("got %+v, want it Healthy, and shown our own term", h)
			}
			if got := w.events(health.EventClaimed); len(got) != 0 {
				t.Errorf("claims: got %v, want none", got)
			}
		}
	})
}

// TestTwoNamesOfOneCluster: during a rename, a cluster has two names. They do not fence each other
// off, whichever came first.
func TestTwoNamesOfOneCluster(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		seen  uint64
		other func(w *world) string
	}{
		"same address":                     {0, func(w *world) string { return w.crmCfg.Clusters["c0"].BaseURL }},
		"same address, after another one":  {900, func(w *world) string { return w.crmCfg.Clusters["c0"].BaseURL }},
		"other address":                    {0, aliasOf},
		"other address, after another one": {900, aliasOf},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, 1)
				if err := w.sims["c0"].SetTerm(test.seen); err != nil {
					t.Fatal(err)
				}
				w.crmCfg.Clusters["c1"] = crm.DefaultClusterConfig("c1", test.other(w))
				w.lead(4)
				running := func(key string) func() bool { return func() bool { return w.isSettled(key) } }
				for round := range 3 {
					for _, cluster := range []string{"c0", "c1"} {
						key := fmt.Sprintf("%s-%d", cluster, round)
						w.deploy(key, func(d *model.Deployment) { d.TargetEnvs = []string{cluster} })
						until(t, key+" to run", running(key), w.history)
					}
				}
				for cluster, h := range w.health() {
					if h.Status != model.ClusterHealthy {
						t.Errorf("%s: got %+v, want it Healthy", cluster, h)
					}
				}
			})
		})
	}
}

// aliasOf leads to c0 at another address.
func aliasOf(w *world) string {
	before := w.crmCfg.Clusters["c0"]
	defer func() { w.crmCfg.Clusters["c0"] = before }()
	w.through("c0", looksAtAll, namesTerm)
	return w.crmCfg.Clusters["c0"].BaseURL
}

// TestAbsurdTermHarmsNobodyElse: a CRM that names a term which no control plane reaches is not
// believed, and what the others are shown stays as it is.
func TestAbsurdTermHarmsNobodyElse(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		for name, term := range map[string]uint64{"c1": math.MaxUint64 - 1, "c2": 1 << 51} {
			if err := w.sims[name].SetTerm(term); err != nil {
				t.Fatal(err)
			}
		}
		w.lead(1)
		until(t, "c1 to be refused", func() bool { return w.refused("c1") }, w.history)
		w.deploy("cart", func(d *model.Deployment) { d.TargetEnvs = []string{"c0", "c2"} })
		w.settled()
		if got := w.sims["c0"].Term(); got != 1 {
			t.Errorf("c0 was shown term %d, want 1", got)
		}
		if h := w.health()["c2"]; h.Status != model.ClusterHealthy {
			t.Errorf("c2, which named a high term: got %+v, want it Healthy", h)
		}
	})
}
