package hub

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Fault: a cluster's document names another namespace, and a node still holds a tunnel that was replaced.
// Expected: only an admin's request leaves the agent's namespace, and only through the tunnel that was checked.
func TestOnlyKubectlLeavesTheNamespace(t *testing.T) {
	withPair(t, func(p *pair) {
		const other = tunnel.KubernetesPath + "/api/v1/namespaces/kube-system/pods"
		site, _ := p.join("shop", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(`{"status": {"allowed": true}}`)) })
		p.change("shop", func(s *storage.Site) { s.KubectlAsked = true })
		wait.For(p.Context(), consentInterval)
		if status, _ := p.leader.AgentStatus(p.Context(), "shop", true); !status.Kubectl {
			p.Error("the node with the tunnel has not found the consent")
		}
		p.must(site.DoJSON(p.Context(), http.MethodGet, tunnel.KubernetesPath+"/api/v1/namespaces/oaas/pods", nil, nil))
		for _, through := range []http.RoundTripper{p.leader, onlyTunnel{p.leader, "newer"}, onlyTunnel{p.leader, ""}} {
			site.Transport = through
			if err := site.DoJSON(p.Context(), http.MethodGet, other, nil, nil); !errors.As(err, new(tunnel.NotSentError)) {
				p.Errorf("through %T: got %v, want a refusal", through, err)
			}
		}
		request, err := http.NewRequestWithContext(p.Context(), http.MethodGet, other, http.NoBody)
		p.must(err)
		response, err := p.leader.ForwardKubectl("shop", request)
		p.must(err)
		p.must(response.Body.Close())
	})
}

// Fault: an admin opens as many watches, logs or shells as a node allows.
// Expected: eight slots remain for short requests, and all are free again afterwards.
func TestShortRequestsKeepSomeSlots(t *testing.T) {
	withPair(t, func(p *pair) {
		for long, upgrade := range map[string]string{"/pods?watch=true": "", "/pods/a/log": "", "/pods/a/exec": "websocket"} {
			ctx, end := context.WithCancel(p.Context())
			fill := func(path, upgrade string, want int) {
				request := httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil)
				request.Header.Set("Upgrade", upgrade)
				for range want {
					p.must(p.leader.takeSlot("shop", request))
				}
				if err := p.leader.takeSlot("shop", request); model.CodeOf(err) != model.CodeThrottled {
					p.Errorf("%s after %d others: got %v, want a refusal", path, want, err)
				}
			}
			fill(long, upgrade, 24)
			fill("/pods?watch=false", "", 8)
			end()
			synctest.Wait()
		}
	})
}
