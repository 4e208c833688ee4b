package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/oprc/oprc-pm/internal/sim/platform"
)

// WatchFault is a way in which the watches of the simulated Kubernetes API server fail.
type WatchFault string

// The faults of watches.
const (
	// WatchForbidden refuses watches, as when the caller's RBAC Role lacks the verb watch.
	WatchForbidden WatchFault = "forbidden"
	// WatchSilent makes open watches never send anything again, as when a NAT gateway has dropped their connection.
	WatchSilent WatchFault = "silent"
	// WatchCut makes watches lose their connection. WatchExpired makes them end with status 410 (Gone).
	WatchCut     WatchFault = "cut"
	WatchExpired WatchFault = "expired"
	// WatchLate delays all events until the fault is lifted.
	WatchLate WatchFault = "late"
)

func (f WatchFault) validate() error {
	switch f {
	case "", WatchForbidden, WatchSilent, WatchCut, WatchExpired, WatchLate:
		return nil
	}
	return fmt.Errorf("watches: %q is not forbidden, silent, cut, expired or late", string(f))
}

// serveWatch streams the changes of the metadata of pods or Deployments.
func serveWatch(w http.ResponseWriter, r *http.Request) {
	s, kind := simOf(r), r.PathValue("kind")
	x := newExchange(protocolKube, callKubeWatch, "", r.Header.Get)
	x.call.Object, x.shown.verified = kind, r.TLS != nil && len(r.TLS.VerifiedChains) > 0
	x.do = func(*Call) (answer, error) {
		if s.faults.get().Watches == WatchForbidden || r.PathValue("namespace") != s.cfg.Name || kind != "pods" && kind != "deployments" {
			return answer{}, &refusal{http.StatusForbidden, "Forbidden", fmt.Sprintf("%s is forbidden: User \"oprc-pm\" cannot watch resource %[1]q", kind)}
		}
		return answer{status: http.StatusOK}, nil
	}
	if _, _, err := s.run(r.Context(), x); err != nil {
		kubeRefuse(w, asRefusal(err))
		return
	}
	version, _ := strconv.ParseUint(r.URL.Query().Get("resourceVersion"), 10, 64) // 0 is too old
	seconds, _ := strconv.Atoi(r.URL.Query().Get("timeoutSeconds"))
	ctx, cancel := context.WithTimeout(r.Context(), time.Duration(seconds)*time.Second)
	defer cancel()
	defer s.cfg.Platform.RunEventsOnTime()()
	w.Header().Set("Content-Type", "application/json")
	control, out := http.NewResponseController(w), json.NewEncoder(w)
	_, _ = control.SetWriteDeadline(time.Time{}), control.SetReadDeadline(time.Time{}) // otherwise the caller resumes sooner
	for before := s.faults.get(); ctx.Err() == nil; {
		now := s.faults.watch()
		onlyGuardsNotice := now.Volumes == platform.DiskFull || now.Volumes == platform.DiskWasFull || now.Volumes == platform.GridHangs ||
			now.Volumes == platform.GuardsSilent || before.Volumes == platform.GuardsSilent && now.Volumes == ""
		if now.Volumes != before.Volumes && !onlyGuardsNotice {
			s.platform.TouchPods()
		}
		if !slices.Equal(now.Images, before.Images) {
			s.platform.TouchServices()
		}
		before = now.Faults
		events, next, more, err := s.platform.WatchEvents(kind, r.URL.Query().Get("labelSelector"), version)
		switch {
		case now.Watches == WatchSilent:
			_ = control.Flush()
			<-r.Context().Done()
			return
		case now.Watches == WatchCut, now.Watches == WatchForbidden, now.Refuse, now.concern(callKubeWatch) && (now.Status != 0 || now.Hang):
			panic(http.ErrAbortHandler)
		case now.Watches == WatchExpired, err != nil:
			_ = out.Encode(map[string]any{"type": "ERROR", "object": map[string]any{"kind": "Status", "reason": "Expired", "code": http.StatusGone}})
			return
		case now.Watches == WatchLate:
			events, next = nil, version
		}
		for _, event := range events {
			_ = out.Encode(event) // ctx ends if the caller has gone
		}
		version, _ = next, control.Flush()
		var nextStep <-chan time.Time
		if now.left > 0 {
			nextStep = time.After(now.left)
		}
		select {
		case <-more:
		case <-now.changed:
		case <-nextStep:
		case <-ctx.Done():
		}
	}
	_ = out.Encode(map[string]any{"type": "BOOKMARK", "object": map[string]any{"metadata": map[string]any{"resourceVersion": strconv.FormatUint(version, 10)}}})
}
