package sim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/internal/sim/platform"
)

const (
	// downloadTimeout bounds a download, because a call to the simulator waits for it.
	downloadTimeout = 5 * time.Second
	maxRedirects    = 10
)

// download fetches the WebAssembly modules that the cluster's data grids wait for. Every call to the simulator runs
// download first, without holding a lock, so that nothing has to run in the background.
func (s *Sim) download(ctx context.Context) {
	for s.platform != nil && ctx.Err() == nil {
		d, found := s.platform.NextDownload()
		if !found {
			return
		}
		// Ignore the cancellation of ctx. It belongs to an unrelated call to the simulator, and the data grid's
		// download must not fail because the client of that call disconnected.
		start, failure := s.fetchModule(context.WithoutCancel(ctx), d.URL)
		s.platform.FinishDownload(d, start, failure)
	}
}

// fetchModule downloads a WebAssembly module and returns its first bytes. On failure, it returns the error message that
// a real data grid would log.
func (s *Sim) fetchModule(ctx context.Context, address string) (start []byte, failure string) {
	ctx, cancel := context.WithTimeout(ctx, downloadTimeout)
	defer cancel()
	unreachable := "failed to fetch WASM module from " + address
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, http.NoBody)
	if err != nil {
		return nil, unreachable
	}
	if s.madeUp(request.URL) {
		return []byte(platform.ComponentHeader), ""
	}
	client := http.Client{Transport: &http.Transport{DialContext: s.cfg.Network.DialContext, DisableKeepAlives: true}, CheckRedirect: func(next *http.Request, via []*http.Request) error {
		if len(via) >= maxRedirects || s.madeUp(next.URL) {
			return errors.New("the simulator does not follow this redirect")
		}
		return nil
	}}
	response, err := client.Do(request)
	if err != nil {
		return nil, unreachable
	}
	defer response.Body.Close()
	if response.StatusCode/100 != 2 {
		return nil, fmt.Sprintf("HTTP %s fetching WASM module from %s", response.Status, address)
	}
	if start, err = io.ReadAll(io.LimitReader(response.Body, int64(len(platform.ComponentHeader)))); err == nil {
		// A real data grid has no download timeout, so a download that only runs into downloadTimeout counts as
		// complete.
		if _, err = io.Copy(io.Discard, response.Body); err == nil || ctx.Err() != nil {
			return start, ""
		}
	}
	return nil, "failed to read response body from " + address
}

// exampleDomains are reserved for examples and tests (RFC 2606).
var exampleDomains = []string{".example", ".test", ".invalid", ".example.com", ".example.net", ".example.org"}

// madeUp reports whether the simulator pretends to download a module, without sending a request. It does so for example
// domains and, in tests, for every host but this machine.
func (s *Sim) madeUp(address *url.URL) bool {
	host := strings.TrimSuffix(strings.ToLower(address.Hostname()), ".")
	if ip, _ := netip.ParseAddr(host); ip.IsLoopback() || host == "localhost" {
		return false
	}
	return s.inTest || slices.ContainsFunc(exampleDomains, func(domain string) bool { return strings.HasSuffix("."+host, domain) })
}
