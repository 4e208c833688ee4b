package suite

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/bench"
)

// oneWay is half of the round trip to a distant cluster.
const oneWay = 5 * time.Millisecond

// measureOne compares calls to two distant clusters, a direct one and one with an agent's own process. The calls
// go to a node that does not hold the tunnel.
func (o agentsOptions) measureOne(ctx context.Context, x *bench.Trial) (err error) {
	part := &bench.Trial{Host: x.Host, Dir: x.Dir}
	defer bench.Closing(&err, part.Close)
	o.whole.Clusters = 2
	b, err := startTestbed(ctx, part, o.whole)
	if err != nil {
		return err
	}
	c := bench.NewConnection(b.Local.Addrs()[o.whole.Nodes-1], b.Host.Timeout())
	defer c.Close()
	agent, err := b.connectDistant(ctx, c)
	if err != nil {
		return err
	}
	if _, err := b.DeployNamed(ctx, 2, 2); err != nil {
		return err
	}
	var seconds [2][]float64
	for n := range 2 * o.calls {
		began := time.Now()
		if _, err := c.Call(ctx, fasthttp.MethodPost, fmt.Sprintf("%s/named-%06d/invoke/add?object=o", bench.DeploymentsPath, n%2), nil); err != nil {
			return fmt.Errorf("invoke: %w", err)
		}
		seconds[n%2] = append(seconds[n%2], time.Since(began).Seconds())
	}
	direct, through := bench.SpreadOf(seconds[0]).Median, bench.SpreadOf(seconds[1]).Median
	x.AddFigure(bench.Figure{Name: agentInvoke, Value: through / direct, Unit: "×", Note: fmt.Sprintf("%.1f against %.1f ms", 1000*through, 1000*direct)})
	_, resident, err := bench.MemoryNow([]bench.Process{agent})
	x.AddFigure(bench.Figure{Name: agentMemory, Value: resident, Unit: "MiB", Note: "after those calls, with the mapped program"})
	return err
}

// connectDistant registers the first cluster directly and the second through an agent, which it returns.
func (b *testbed) connectDistant(ctx context.Context, c *bench.Connection) (agent bench.Process, _ error) {
	direct, _ := b.Farm.Cluster(0)
	site, _ := b.Farm.Cluster(1)
	kubernetes, errKubernetes := b.startDistance(ctx, b.Farm.Addr())
	uplink, errUplink := b.startDistance(ctx, b.Addr())
	config, err := os.ReadFile(b.kubeconfig(direct))
	if err = errors.Join(err, errKubernetes, errUplink); err != nil {
		return agent, err
	}
	if err := os.WriteFile(b.kubeconfig(direct), bytes.ReplaceAll(config, []byte(b.Farm.Addr()), []byte(kubernetes)), 0o600); err != nil {
		return agent, err
	}
	if _, err := c.Call(ctx, fasthttp.MethodPost, bench.ClustersPath, b.Farm.Document(0)); err != nil {
		return agent, err
	}
	ticket, err := joinCluster(ctx, c, site)
	if err != nil {
		return agent, err
	}
	agent, err = b.Spawn("agent", []string{"OPRC_TOKEN=" + ticket.Token},
		"agent", "--cluster", site, "--server", "http://"+uplink, "--crm-url", fmt.Sprint("http://", b.Farm.CRMs[site]),
		"--kubeconfig", b.kubeconfig(site), "--modules-dir", filepath.Join(b.Secrets, site), "--modules-addr", "127.0.0.1:0")
	if err != nil {
		return agent, err
	}
	return agent, b.awaitProbed(ctx, time.Time{}, false)
}
