package serve

import (
	"context"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
)

// warnOfVariables names the settings that the environment has for a server. dev reads none of them.
func (p commands) warnOfVariables() {
	given, _ := config.Load("", nil, p.Environ) // an invalid value has no effect either
	if len(given.Sources) == 0 {
		return
	}
	p.Errorf("warning: dev reads no settings from the environment, so it ignores %s; oprc-pm server reads them\n",
		model.NameList(slices.Compact(slices.Sorted(maps.Values(given.Sources)))))
}

// checkDevAddr refuses an address that loopback does not reach. dev calls its own node, and has no token.
func checkDevAddr(addr string) error {
	host, _, err := net.SplitHostPort(addr)
	if err == nil && host != "" && !net.ParseIP(host).IsUnspecified() && !config.OnLoopback(addr) {
		return cli.Usagef("--http-addr must be on loopback or 0.0.0.0, because dev admits only callers on loopback; to serve others, use oprc-pm server")
	}
	return nil
}

// warnOfOldModuleURLs warns if a package names a module at the address of an earlier run. url is the
// address of this run.
func (p commands) warnOfOldModuleURLs(ctx context.Context, c *client.Client, url string) {
	const path = "/api/v1/artifacts/"
	stored, _ := c.ListRaw(ctx, client.APIPath(client.Packages), nil, 0) // only the warning is lost
	for _, document := range stored.Items {
		for _, module := range modules.URLsIn(document) {
			old, id, _ := strings.Cut(module, path)
			if id == "" || old == url {
				continue
			}
			if _, here, _ := c.ModuleStatus(ctx, id); here {
				p.Errorf("warning: a package names a module of this node at %s, where the node no longer listens; start dev with that --http-addr, or apply the package's file again\n", old)
				return
			}
		}
	}
}
