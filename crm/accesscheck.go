package crm

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

const (
	// accessPatience is how long a probe waits for a check of the access to Kubernetes, so that the
	// cluster does not appear slow. The check goes on for up to accessTimeout.
	accessPatience, accessTimeout = time.Second, 30 * time.Second
	noChangeInPlace               = "units are not changed in place: "
)

// accessResult is what a check of the access to a cluster's Kubernetes has found.
type accessResult struct {
	// found is nil without access, and lack then says what is missing.
	found *model.ClusterKubernetes
	lack  string
	// unknown means that Kubernetes has not answered, so there may be access after all.
	unknown bool
}

// addTo notes the missing access in a cluster's health. Its reason stays if there is a worse problem.
func (a accessResult) addTo(health *model.ClusterHealth) {
	health.AccessUnknown = a.unknown
	if a.lack != "" && strings.EqualFold(health.Status, model.ClusterHealthy) {
		health.Reason, health.Message = ReasonNoKubernetes, a.lack
	}
}

// accessCheck runs one check at a time, and lets it outlast the probe that began it. The zero value is
// ready for use.
type accessCheck struct {
	// mu guards the other fields. last is nil before the first result. done is nil unless a check runs.
	mu     sync.Mutex
	last   *accessResult
	done   chan struct{}
	cancel context.CancelFunc
	closed bool
}

// result starts a check, unless one runs or access was found. It waits briefly, and returns the newest
// result.
func (a *accessCheck) result(ctx context.Context, check func(context.Context) accessResult) accessResult {
	a.mu.Lock()
	if a.done == nil && !a.closed && (a.last == nil || a.last.found == nil) {
		checking, cancel := context.WithTimeout(context.WithoutCancel(ctx), accessTimeout)
		done := make(chan struct{})
		a.done, a.cancel = done, cancel
		go func() { // close joins it
			defer close(done)
			defer cancel()
			result := check(checking)
			a.mu.Lock()
			defer a.mu.Unlock()
			a.last, a.done = &result, nil
		}()
	}
	done := a.done
	a.mu.Unlock()
	if done != nil {
		ctx, cancel := context.WithTimeout(ctx, accessPatience)
		defer cancel()
		wait.On(ctx, done)
	}
	return a.newest()
}

func (a *accessCheck) newest() accessResult {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.last == nil {
		return accessResult{lack: "the Kubernetes API has not answered yet whether this node has access", unknown: true}
	}
	return *a.last
}

// close ends the check that runs, and starts no other.
func (a *accessCheck) close() {
	a.mu.Lock()
	done, cancel := a.done, a.cancel
	a.closed = true
	a.mu.Unlock()
	if done != nil {
		cancel()
		<-done
	}
}
