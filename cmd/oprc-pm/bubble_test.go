package main

import (
	"context"
	"io"
	"net"
	"net/http"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"
	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/dev/testnet"
	"github.com/oprc/oprc-pm/internal/node"
	"github.com/oprc/oprc-pm/internal/sim"
)

// inBubble runs a test in synthetic time, in parallel with others. Its nodes, simulated clusters and
// commands share a network in memory. The clock stands still while a goroutine waits for a socket
// or a process, so the test must use neither. Files get their times from the real clock. The test
// cannot have subtests, but a subtest can call inBubble.
func inBubble(t *testing.T, test func(*testing.T)) {
	t.Helper()
	t.Parallel()
	startEndlessGoroutines()
	synctest.Test(t, func(t *testing.T) {
		// The cleaner of fasthttp sleeps for ten seconds at a time, also past a shutdown. It must
		// wake before the last cleanup ends, because the clock stops then.
		t.Cleanup(func() { <-time.After(time.Minute) })
		network := new(testnet.Network)
		// Tests use port 1 for a server that is down, so no listener may get it.
		first, err := network.Listen(t.Context(), "tcp", sim.Loopback)
		if err != nil {
			t.Fatal(err)
		}
		_ = first.Close()
		networks.Store(t.Context(), network)
		t.Cleanup(func() { networks.Delete(t.Context()) })
		test(t)
	})
}

// startEndlessGoroutines starts the goroutines that libraries start on first use and never end: the
// clock of fasthttp's Date header, and the receivers of signals. A bubble would wait for them.
var startEndlessGoroutines = sync.OnceFunc(func() {
	new(fasthttp.ResponseHeader).Header()
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	signal.Stop(hangups)
})

// networks maps the context of each test in a bubble to its network.
var networks sync.Map

// networkOf returns the network of the test whose t.Context() is test. It returns nil, which stands
// for the machine's network, if the test runs in real time.
func networkOf(test context.Context) node.Network {
	found, _ := networks.Load(test)
	network, _ := found.(node.Network)
	return network
}

// dialOf is like networkOf, but returns only the function that dials.
func dialOf(test context.Context) func(ctx context.Context, network, addr string) (net.Conn, error) {
	if network := networkOf(test); network != nil {
		return network.DialContext
	}
	return nil
}

// runOn is like run, but the command calls its servers over network, unless that is nil.
func runOn(ctx context.Context, network node.Network, args []string, in io.Reader, out, errOut io.Writer, environ []string) int {
	if network == nil {
		return run(ctx, args, in, out, errOut, environ)
	}
	root := func(p *cli.Env) *cobra.Command {
		p.Dial = network.DialContext
		return rootCommand(p)
	}
	return cli.Run(ctx, root, args, in, out, errOut, environ)
}

// runFor is like run, with the context and the network of a test.
func runFor(t *testing.T, args []string, in io.Reader, out, errOut io.Writer, environ []string) int {
	return runOn(t.Context(), networkOf(t.Context()), args, in, out, errOut, environ)
}

// startSim starts a simulated cluster on the network of the test.
func startSim(t *testing.T, cfg sim.Config) *sim.Server {
	t.Helper()
	cfg.Network = networkOf(t.Context())
	return sim.StartForTest(t, cfg)
}

// httpClient returns a client that uses the network of the test, and keeps no connection.
func httpClient(t *testing.T) *http.Client {
	return &http.Client{Timeout: patience, Transport: &http.Transport{DialContext: dialOf(t.Context()), DisableKeepAlives: true}}
}

// serveInBubble serves a handler on the network of a test in a bubble, and returns its URL.
func serveInBubble(t *testing.T, handler http.HandlerFunc) string {
	t.Helper()
	return networkOf(t.Context()).(*testnet.Network).Serve(t, handler)
}
