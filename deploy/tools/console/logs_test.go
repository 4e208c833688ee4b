package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/model"
)

// talkingPods write one more line for each request. The second answer reports a gap.
type talkingPods struct {
	httpapi.Kubernetes
	calls *atomic.Int32
}

func (talkingPods) Logs(_ context.Context, _ []model.UnitStatus, q model.LogQuery) (model.Logs, error) {
	text := fmt.Sprintf("<b>line %d</b>, data grid: %t", len(q.After), q.DataGrid)
	logs := model.Logs{Lines: []model.LogLine{{Time: time.Now(), Cluster: "edge", Pod: "cart-1", Text: text}}, Notes: []string{}, Next: q.After + "x"}
	if len(q.After) == 1 {
		logs.Notes = []string{"lines of pod cart-1 may be missing"}
	}
	return logs, nil
}

// CountPods fails, so that the pages show their trees without counts. TestLayout has a cluster that counts.
func (talkingPods) CountPods(context.Context, model.UnitStatus) (map[string]model.PodCount, error) {
	return nil, errors.ErrUnsupported
}

func TestLogsFollow(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	p := newPlatform(t, nil)
	p.addClusters(3)
	p.addPackages()
	p.deploy(0, "cart", model.StateRunning)
	b.open(p.url)
	b.goTo("#/deployments/cart")
	b.click("Logs")
	b.see("edge/cart-1 <b>line 0</b>, data grid: false", "<b>line 1</b>")
	b.see("<b>line 2</b>", "note: lines of pod cart-1 may be missing")
	b.bothSchemes("logs")
	eval[bool](b, `(document.querySelector(".tools input").click(), true)`)
	b.see("<b>line 0</b>, data grid: true")
	b.wait("the former lines are gone", `!document.body.innerText.includes("data grid: false")`)
}
