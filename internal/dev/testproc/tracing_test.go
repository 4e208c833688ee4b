package testproc

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/dev/testotlp"
	"github.com/oprc/oprc-pm/model"
)

// tracedCluster starts nodes that send their traces to a collector.
func tracedCluster(t *testing.T, nodes int, collector string, ratio float64, sims ...*Sim) *Cluster {
	t.Helper()
	path := filepath.Join(dataDir(t), "config.yaml")
	config := fmt.Sprintf("observability: {otlp_endpoint: %q, trace_ratio: %v}\n", collector, ratio) + calmRaft
	if len(sims) > 0 {
		config += SimsConfig(sims)
	}
	if err := os.WriteFile(path, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	return NewCluster(t, nodes, "--config", path)
}

// TestRequestIsOneTrace: a deployment's request to a follower, its way to the leader, its commit,
// what each node makes of it, its events and the calls to clusters are one trace; and none of it
// is recorded when the sender says so.
func TestRequestIsOneTrace(t *testing.T) {
	t.Parallel()
	const trace, span = "0af7651916cd43dd8448eb211c80319c", "b7ad6b7169203331"
	collector := testotlp.New(t)
	sims := []*Sim{NewSim(t, "east", model.ProtocolHTTP), NewSim(t, "west", model.ProtocolGRPC)}
	c := tracedCluster(t, 3, collector.URL, 0, sims...)
	leader := c.Leader(t, 10*time.Second)
	follower := c.Nodes[(leader.Index+1)%3]
	mustPut(t, c, leader, "shop")
	deploy := func(key, parent string) http.Header {
		t.Helper()
		header := http.Header{"Content-Type": {"application/json"}, "X-Request-Id": {"for-" + key}, "Traceparent": {parent}}
		body := fmt.Sprintf(`{"key":%q,"package_name":"shop","class_key":"A","target_envs":["east","west"]}`, key)
		response, answer, err := c.Do(t.Context(), follower, http.MethodPut, "/api/v1/deployments/"+key, header, body)
		if err != nil || response.StatusCode != http.StatusCreated {
			t.Fatalf("deploy %s: %v %s", key, err, answer)
		}
		waitFor(t, 30*time.Second, key+" runs", func() error {
			var d model.Deployment
			if err := c.GetJSON(follower, "/api/v1/deployments/"+key, &d); err != nil || d.Condition == model.DeploymentRunning {
				return err
			}
			return fmt.Errorf("it is %s", d.Condition)
		})
		return response.Header
	}
	unsampled := "00-" + strings.Repeat("1", 32) + "-" + span + "-00"
	if header := deploy("quiet", unsampled); header.Get("Traceresponse") != "" {
		t.Errorf("a request that isn't to be traced got the answer %v", header)
	}
	answered := deploy("traced", "00-"+trace+"-"+span+"-01").Get("Traceresponse")

	// What is to be below the request, by span and node.
	calls := "crm deploy by " + leader.Name
	want := []string{
		"apply by node-0", "apply by node-1", "apply by node-2", "commit by " + leader.Name, calls + " to east", calls + " to west",
		"forward by " + follower.Name + " to " + leader.Name,
	}
	var spans []testotlp.Span
	root := -1
	waitFor(t, 30*time.Second, "all spans", func() error {
		spans = collector.Spans(trace)
		var got []string
		for _, s := range spans {
			text := s.Name + " by " + s.Node
			if to := s.Attributes["oprc.leader"] + s.Attributes["oprc.cluster"]; to != "" {
				text += " to " + to
			}
			if s.Name != "crm status" && s.Parent != span {
				got = append(got, text)
			}
		}
		// The request's own span ends last, and may arrive in its node's next batch.
		root = slices.IndexFunc(spans, func(s testotlp.Span) bool { return s.Parent == span })
		if slices.Sort(got); !slices.Equal(got, want) || root < 0 {
			return fmt.Errorf("got %q, want %q and that of the request, which is at %d", got, want, root)
		}
		return nil
	})
	request, deploys := spans[root], map[string]string{}
	if request.Name != "PUT /api/v1/deployments/{key}" || request.Node != follower.Name || request.Attributes["oprc.request_id"] != "for-traced" ||
		request.Attributes["http.response.status_code"] != "201" || answered != "00-"+trace+"-"+request.ID+"-01" {
		t.Errorf("the request's span is %+v, its answer said %q", request, answered)
	}
	for _, s := range spans {
		if s.ID != request.ID && s.Parent != request.ID || s.Attributes["oprc.deployment"] != "traced" || s.Failed {
			t.Errorf("got %+v, want it below the request %s and about its deployment", s, request.ID)
		}
		if s.Name == "crm deploy" {
			deploys[s.Attributes["oprc.cluster"]] = "00-" + trace + "-" + s.ID + "-01"
		}
	}
	if others := slices.DeleteFunc(collector.Spans(""), func(s testotlp.Span) bool { return s.Trace == trace }); len(others) > 0 {
		t.Errorf("%d spans are of other traces", len(others))
	}
	for _, sim := range sims {
		told, err := sim.Calls(0)
		if err != nil {
			t.Fatal(err)
		}
		for _, call := range told {
			// A CRM that got no traceparent with the unit would begin a trace of its own.
			if call.Deployment == "quiet" && (call.Name == "deploy" || call.TraceParent != "") && call.TraceParent != unsampled {
				t.Errorf("%s was told %+v, want %q", sim.Name, call, unsampled)
			}
			if call.Name == "deploy" && call.Deployment == "traced" && call.TraceParent != deploys[sim.Name] {
				t.Errorf("%s was told %+v, want %q", sim.Name, call, deploys[sim.Name])
			}
		}
	}
	var events []model.Event
	if err := c.GetJSON(leader, "/api/v1/events", &events); err != nil {
		t.Fatal(err)
	}
	found := 0
	for _, event := range events {
		if event.Name == "traced" && (event.TraceID != trace || event.RequestID != "for-traced") || event.Name == "quiet" && event.TraceID != "" {
			t.Errorf("got %+v", event)
		}
		if event.Name == "traced" {
			found++
		}
	}
	if found == 0 {
		t.Error("no event tells of the deployment")
	}
}

// TestCollectorIsNotWaitedFor: writes go on as ever while every one is traced and the collector
// does not answer, and the node ends in time. What is lost is counted.
//
// Fault: A collector of traces hangs or refuses.
// Expected: Nobody waits for it; what it does not take is dropped and counted.
func TestCollectorIsNotWaitedFor(t *testing.T) {
	t.Parallel()
	// Each write makes three spans: more than wait for a collector.
	const writers, each = 16, 120
	c := tracedCluster(t, 1, testotlp.NewHanging(t), 1)
	node := c.Nodes[0]
	var running sync.WaitGroup
	var slowest atomic.Int64
	for i := range writers {
		running.Go(func() {
			for j := range each {
				begun := time.Now()
				name := fmt.Sprintf("p-%d-%d", i, j)
				response, body, err := c.Do(t.Context(), node, http.MethodPut, "/api/v1/packages/"+name, http.Header{"Content-Type": {"application/json"}}, packageBody(name, "1"))
				if err != nil || response.StatusCode != http.StatusCreated {
					t.Errorf("put %s: %v %s", name, err, body)
					return
				}
				for took := int64(time.Since(begun)); ; {
					if before := slowest.Load(); took <= before || slowest.CompareAndSwap(before, took) {
						break
					}
				}
			}
		})
	}
	running.Wait()
	// One call to the collector takes ten seconds before it is given up.
	if took := time.Duration(slowest.Load()); took > 9*time.Second {
		t.Errorf("the slowest write took %v", took)
	}
	waitFor(t, 10*time.Second, "spans are dropped", func() error {
		_, body, err := c.Get(node, "/metrics")
		if err == nil && !strings.Contains(string(body), `oprc_trace_spans_total{result="dropped"} `) {
			err = errors.New("no such metric")
		}
		if err == nil && strings.Contains(string(body), `oprc_trace_spans_total{result="dropped"} 0`+"\n") {
			err = errors.New("none is")
		}
		return err
	})
	node.Stop(t, 10*time.Second)
}
