package agent

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"runtime/debug"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/internal/edge/guard"
	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/model"
)

const (
	// crmTimeout limits the dial to the CRM. It is shorter than the timeout of the leader's health probe. If the CRM is
	// down, the probe thus gets an error that blames the CRM, instead of a timeout that would look like a failure of
	// the agent.
	crmTimeout    = 3 * time.Second
	maxTrustBytes = 1 << 20
)

// routes returns the handler for everything that the control plane can do at the site. No request can choose the
// address that the agent connects to.
func (a *agent) routes(kubernetes http.Handler, at place) http.Handler {
	kubernetes = http.StripPrefix(tunnel.KubernetesPath, kubernetes)
	mux := http.NewServeMux()
	mux.Handle(tunnel.KubernetesPath+"/", kubernetes)
	mux.HandleFunc("GET "+tunnel.PingPath, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) })
	mux.HandleFunc("PUT "+tunnel.TrustPath, a.handleTrust)
	mux.HandleFunc("GET "+tunnel.GuardPath, func(w http.ResponseWriter, r *http.Request) {
		_ = json.NewEncoder(w).Encode(a.guardImage(r.Context(), at)) // the node asks again
	})
	mux.HandleFunc("GET "+tunnel.VitalsPath, func(w http.ResponseWriter, r *http.Request) {
		_ = json.NewEncoder(w).Encode(a.vitals(r.Context(), at)) // the node asks again
	})
	mux.HandleFunc("POST "+tunnel.CRMStreamPath, a.handleCRM)
	mux.HandleFunc("POST "+tunnel.UpgradeStreamPath, func(w http.ResponseWriter, r *http.Request) {
		near, far := net.Pipe()
		var serving sync.WaitGroup
		defer serving.Wait()
		serving.Go(func() { tunnel.Serve(r.Context(), far, kubernetes) })
		splice(w, r, near)
	})
	mux.HandleFunc("PUT "+tunnel.ModulesPath+"{id}", func(w http.ResponseWriter, r *http.Request) {
		id := r.PathValue("id")
		if !modules.IsID(id) {
			http.NotFound(w, r)
			return
		}
		module, whole := a.cache.want(id)
		if whole {
			module.URL = at.modulesURL + tunnel.CachePath + id
		}
		_ = json.NewEncoder(w).Encode(module) // the node asks again
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer func() { a.logPanic(r, recover()) }()
		mux.ServeHTTP(w, r)
	})
}

// vitals gathers the site's disk usage, evictions and images. It includes the agent's own disk only if the agent runs
// in a pod, because that disk is otherwise not part of the site.
func (a *agent) vitals(ctx context.Context, at place) tunnel.Vitals {
	if at.image.Image == "" {
		return tunnel.Vitals{}
	}
	var own *model.SiteDisk
	if space, err := guard.SpaceOf(a.Dir); err == nil && at.name != "" {
		own = &model.SiteDisk{DiskSpace: space, Claim: at.name}
	}
	vitals := a.Kubernetes.GatherVitals(ctx, own)
	vitals.Images.Guard = a.guardImage(ctx, at).Image
	return vitals
}

// guardImage returns the image that guards (the sidecars in data grids' pods) should run, which is normally the agent's
// own image. If the agent has been upgraded and the upgrade is not confirmed yet, it returns the image from before the
// upgrade, so that no data grid gets an unconfirmed image.
func (a *agent) guardImage(ctx context.Context, at place) tunnel.GuardImage {
	if at.formerGuard != nil && !a.isConfirmed.Load() {
		if found, err := a.Kubernetes.Summarize(ctx); err != nil || found.FormerGuard != nil || found.Image.Image != at.image.Image {
			return *at.formerGuard
		}
		a.isConfirmed.Store(true)
	}
	return at.image
}

// logPanic logs a panic in a request handler, and aborts the request. The tunnel's HTTP server would otherwise swallow
// the panic without a log line.
func (a *agent) logPanic(r *http.Request, cause any) {
	if cause == nil {
		return
	}
	if cause != http.ErrAbortHandler { //nolint:errorlint // net/http compares it in the same way
		a.Logger.Error("a request of the control plane has caused a panic", "path", r.URL.Path, "panic", cause, "stack", string(debug.Stack()))
	}
	panic(http.ErrAbortHandler)
}

func (a *agent) handleTrust(w http.ResponseWriter, r *http.Request) {
	var told tunnel.Trust
	err := json.NewDecoder(io.LimitReader(r.Body, maxTrustBytes)).Decode(&told)
	if err == nil {
		err = a.trust.learn(told)
	}
	if err != nil {
		a.Logger.Warn("cannot store the control plane's certificate authorities", "err", err)
		w.WriteHeader(http.StatusInternalServerError)
	}
}

func (a *agent) handleCRM(w http.ResponseWriter, r *http.Request) {
	dial := a.Dial
	if dial == nil {
		dial = (&net.Dialer{Timeout: crmTimeout}).DialContext
	}
	conn, err := dial(r.Context(), "tcp", a.CRMAddr)
	if err != nil {
		a.Logger.Warn("cannot reach the CRM; is --crm-url right?", "addr", a.CRMAddr, "err", err)
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	splice(w, r, conn)
}

// splice copies the request body to conn, and conn to the response body, until either side ends.
func splice(w http.ResponseWriter, r *http.Request, conn net.Conn) {
	defer context.AfterFunc(r.Context(), func() { _ = conn.Close() })()
	var sending sync.WaitGroup
	defer sending.Wait()
	defer r.Body.Close()
	defer conn.Close()
	sending.Go(func() {
		defer conn.Close()
		_, _ = io.Copy(conn, r.Body) // the protocols inside notice an early end
	})
	_ = tunnel.StreamResponse(w, conn)
}
