package agent

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/dev/testnet"
	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/internal/wait"
)

// Fault: a request of the control plane hangs, as on a dying disk. Its tunnel breaks, and later the agent is stopped.
// Expected: the agent connects again, and Run returns only after that request.
func TestRunOutlivesItsRequests(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		network, file, sites := new(testnet.Network), t.TempDir()+"/kubeconfig", make(chan tunnel.Site, 1)
		kubernetes := network.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			_, _ = fmt.Fprint(w, `{"kind":"DeploymentList","items":[]}`)
		}))
		node := network.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			site, err := acceptAgent(t.Context(), w, r)
			if err != nil {
				t.Error(err)
			}
			sites <- site
		}))
		noError(t, sim.WriteKubeconfig(file, sim.KubeAccess{Name: "oaas", Server: kubernetes}))
		namespace, err := kube.Open(kube.Config{Kubeconfig: file, Dial: network.DialContext, NoProxy: true})
		noError(t, err)
		modules, err := network.Listen(t.Context(), "tcp", sim.Loopback)
		noError(t, err)
		const hang = time.Hour
		logger := slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
			if strings.HasPrefix(a.Value.String(), "cannot store") {
				wait.For(context.Background(), hang)
			}
			return a
		}}))
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		began, ended := time.Now(), make(chan error)
		go func() {
			ended <- Run(ctx, Config{Servers: []string{node}, Dir: t.TempDir(), Kubernetes: namespace, ModuleListener: modules, Dial: network.DialContext, Logger: logger})
		}()

		first := <-sites
		time.AfterFunc(time.Second, func() { _ = first.Transport.(*http.ClientConn).Close() })
		if first.DoJSON(ctx, http.MethodPut, tunnel.TrustPath, "no object", nil) == nil {
			t.Error("the request has succeeded")
		}
		noError(t, (<-sites).DoJSON(ctx, http.MethodGet, tunnel.PingPath, nil, nil))
		if got := time.Since(began); got > time.Minute {
			t.Errorf("the site was offline for %s", got)
		}
		stop()
		noError(t, <-ended)
		if got := time.Since(began); got < hang {
			t.Errorf("Run returned after %s, while a request was running", got)
		}
	})
}
