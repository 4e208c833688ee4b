package bench

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/valyala/fasthttp"
)

// joinRunning starts the simulated clusters of o for a control plane that already runs at urls. At the end of the trial,
// it removes all that the trial has stored there.
func (x *Trial) joinRunning(ctx context.Context, o OrchestrateOptions, urls []string) (*Orchestration, error) {
	running := &servers{options: Options{Servers: urls}}
	if err := running.reach(x.Host.Token); err != nil {
		return nil, err
	}
	b := &Orchestration{Trial: x, Options: o, running: running}
	ownHost, err := b.checkUnused(ctx)
	if err != nil {
		return nil, err
	}
	if b.Farm, err = x.startFarmAt(ctx, o, ownHost); err != nil {
		return nil, err
	}
	x.AtEnd(func() error { return b.removeAll(context.WithoutCancel(ctx)) })
	return b, nil
}

// checkUnused refuses a control plane that has clusters or deployments. Its planner would put the trial's deployments
// into real clusters, and real deployments into simulated ones. It returns the address from which this machine reaches
// the nodes, because the nodes must call the simulated clusters there.
func (b *Orchestration) checkUnused(ctx context.Context) (ownHost string, err error) {
	c := b.Connect()
	defer c.Close()
	for _, path := range []string{ClustersPath, DeploymentsPath + "?limit=1", packagesPath + "?name_pattern=" + orchestrateName} {
		var found []struct{}
		if err := c.GetJSON(ctx, path, &found); err != nil {
			return "", err
		}
		if len(found) > 0 {
			return "", fmt.Errorf("the control plane is in use, because %s is not empty; "+
				"measure it before you connect clusters, so that no deployment ends up in the wrong one", path)
		}
	}
	if c.conn == nil { // the node has closed it after its response
		if err := c.dial(ctx); err != nil {
			return "", err
		}
	}
	ownHost, _, err = net.SplitHostPort(c.conn.LocalAddr().String())
	return ownHost, err
}

// removeAll deletes the trial's package with its deployments, and then its clusters.
func (b *Orchestration) removeAll(ctx context.Context) error {
	b.Host.Logf("removing the deployments and the simulated clusters")
	remove := func(c *Connection, path string) error {
		_, err := c.Call(ctx, fasthttp.MethodDelete, path, nil)
		if refused, is := errors.AsType[*statusError](err); is && refused.status == fasthttp.StatusNotFound {
			return nil // the trial ended before it stored this
		}
		return err
	}
	c := b.Connect()
	defer c.Close()
	if err := remove(c, packagesPath+"/"+orchestrateName+"?cascade=true"); err != nil {
		return err
	}
	err := b.Until(ctx, "all units removed", 250*time.Millisecond, func(*Connection) (bool, string, error) {
		units, err := b.Farm.Units(ctx)
		return len(units) == 0, CountText(len(units), "unit"), err
	})
	return errors.Join(err, b.ForEach(ctx, b.Options.Clusters, func(c *Connection, i int) error {
		name, _ := b.Farm.Cluster(i)
		return remove(c, ClustersPath+"/"+name+"?force=true")
	}))
}
