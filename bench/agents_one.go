package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/valyala/fasthttp"
)

// oneWay is half of the round trip to a distant cluster.
const oneWay = 5 * time.Millisecond

// measureOne compares calls to two distant clusters, a direct one and one with an agent's own process. The calls
// go to a node that does not hold the tunnel.
func (o agentsOptions) measureOne(ctx context.Context, x *experiment) (err error) {
	part := &experiment{host: x.host, dir: x.dir}
	defer closing(&err, part.close)
	o.whole.Clusters = 2
	b, err := part.startOrchestration(ctx, o.whole)
	if err != nil {
		return err
	}
	c := newConnection(b.local.Addrs()[o.whole.Nodes-1], b.host.opTimeout())
	defer c.close()
	agent, err := b.connectDistant(ctx, c)
	if err != nil {
		return err
	}
	if _, err := b.deployNamed(ctx, 2, 2); err != nil {
		return err
	}
	var seconds [2][]float64
	for n := range 2 * o.calls {
		began := time.Now()
		if _, err := c.call(ctx, fasthttp.MethodPost, fmt.Sprintf("%s/named-%06d/invoke/add?object=o", deploymentsPath, n%2), nil); err != nil {
			return fmt.Errorf("invoke: %w", err)
		}
		seconds[n%2] = append(seconds[n%2], time.Since(began).Seconds())
	}
	direct, through := spreadOf(seconds[0]).Median, spreadOf(seconds[1]).Median
	x.figure(Figure{Name: agentInvoke, Value: through / direct, Unit: "×", Note: fmt.Sprintf("%.1f against %.1f ms", 1000*through, 1000*direct)})
	_, resident, err := memoryNow([]Process{agent.process()})
	x.figure(Figure{Name: agentMemory, Value: resident, Unit: "MiB", Note: "after those calls, with the mapped program"})
	return err
}

// connectDistant registers the first cluster directly and the second through an agent, which it returns.
func (b *orchestration) connectDistant(ctx context.Context, c *connection) (*child, error) {
	direct, _ := b.farm.cluster(0)
	site, _ := b.farm.cluster(1)
	kubernetes, errKubernetes := b.startDistance(ctx, b.farm.addr())
	uplink, errUplink := b.startDistance(ctx, b.addr())
	config, err := os.ReadFile(b.kubeconfig(direct))
	if err = errors.Join(err, errKubernetes, errUplink); err != nil {
		return nil, err
	}
	if err := os.WriteFile(b.kubeconfig(direct), bytes.ReplaceAll(config, []byte(b.farm.addr()), []byte(kubernetes)), 0o600); err != nil {
		return nil, err
	}
	if _, err := c.call(ctx, fasthttp.MethodPost, clustersPath, b.farm.document(0)); err != nil {
		return nil, err
	}
	ticket, err := joinCluster(ctx, c, site)
	if err != nil {
		return nil, err
	}
	agent, err := spawnChild(childConfig{
		name: "agent", executable: b.host.Executable, env: append(slices.Clone(b.host.Env), "OPRC_TOKEN="+ticket.Token), logFile: filepath.Join(b.dir, "agent.log"),
		args: []string{
			"agent", "--cluster", site, "--server", "http://" + uplink, "--crm-url", fmt.Sprint("http://", b.farm.crms[site]),
			"--kubeconfig", b.kubeconfig(site), "--modules-dir", filepath.Join(b.secrets, site), "--modules-addr", "127.0.0.1:0",
		},
	})
	if err != nil {
		return nil, err
	}
	b.atEnd(agent.stop)
	return agent, b.awaitProbed(ctx, time.Time{}, false)
}
