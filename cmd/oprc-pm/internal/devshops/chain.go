// Package devshops runs the shops of dev --sites. Each is a simulated platform of its own, behind a real agent. The
// package reaches the node only through its API, as an operator would.
package devshops

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/node"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// Max is the largest number of shops. They share one process with the node; oprc-pm bench has larger fleets.
const Max = 30

// startAnew is the advice if something of the user is in the way.
const startAnew = "an empty data directory gives the whole chain"

// Config describes a chain.
type Config struct {
	Count int
	// Dir gets a folder for each shop.
	Dir string
	// Second is the real duration of a simulated second.
	Second time.Duration
	// ControlAddr serves the routes that break and repair shops. If it is taken, a free port does.
	ControlAddr string
	Logger      *slog.Logger
}

// Chain is the shops of one development node.
type Chain struct {
	env        *cli.Env
	cfg        Config
	shops      []*shop
	controlURL string

	stop    context.CancelFunc
	running sync.WaitGroup
}

// New returns a chain whose shops are closed.
func New(env *cli.Env, cfg Config) *Chain { return &Chain{env: env, cfg: cfg, stop: func() {}} }

func shopName(i int) string { return fmt.Sprint("shop-", i+1) }

// Returning returns the names of the shops that an earlier run has opened.
func (c *Chain) Returning() (names []string) {
	for i := range c.cfg.Count {
		if exists(filepath.Join(c.cfg.Dir, shopName(i))) {
			names = append(names, shopName(i))
		}
	}
	return names
}

// Open starts the shops, which run until Close, and stocks the new ones. It only warns of a shop that does not get
// ready, so that the node stays up for inspection.
func (c *Chain) Open(ctx context.Context, api *client.Client) error {
	clusters, err := api.ListClusters(ctx)
	if err != nil {
		return fmt.Errorf("list the clusters: %w", err)
	}
	life, stop := context.WithCancel(context.WithoutCancel(ctx))
	c.stop = stop
	for i := range c.cfg.Count {
		name := shopName(i)
		s := &shop{name: name, dir: filepath.Join(c.cfg.Dir, name), uplink: newUplink()}
		isKnown := slices.ContainsFunc(clusters, func(known model.ClusterInfo) bool { return known.Name == name })
		if isKnown && !exists(s.dir) {
			c.env.Errorf("note: cluster/%s exists and is no simulated shop, so it stays as it is; %s\n", name, startAnew)
			continue
		}
		if err := c.start(life, api, s, isKnown); err != nil {
			return fmt.Errorf("start %s: %w", name, err)
		}
		c.shops = append(c.shops, s)
	}
	if err := c.serveControl(life); err != nil {
		return err
	}
	if err := c.prepare(ctx, api); err != nil && ctx.Err() == nil {
		c.env.Errorf("warning: not all shops are ready, and the next start tries again: %v\n", err)
	}
	return ctx.Err()
}

// Close stops the shops, and saves them.
func (c *Chain) Close() {
	c.stop()
	c.running.Wait()
}

// run runs a part of the chain in the background.
func (c *Chain) run(part string, serve func() error) {
	c.running.Go(func() {
		if err := serve(); err != nil && !errors.Is(err, context.Canceled) {
			c.cfg.Logger.Error("a part of the simulated shops has failed", "part", part, "err", err)
		}
	})
}

// listenAt opens an address, or else a free port on loopback.
func listenAt(ctx context.Context, addr string) (net.Listener, error) {
	if l, err := node.ListenTCP(ctx, addr); err == nil {
		return l, nil
	}
	return node.ListenTCP(ctx, sim.Loopback)
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
