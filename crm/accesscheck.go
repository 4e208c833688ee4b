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
	// maxAccessCheckWait is how long a health probe waits for the check of the access to Kubernetes. It is short, so
	// that the cluster does not appear slow. The check itself continues in the background for up to accessTimeout.
	maxAccessCheckWait, accessTimeout = time.Second, 30 * time.Second
	noChangeInPlace                   = "units are not changed in place: "
)

// accessResult is what a check of the access to a cluster's Kubernetes has found.
type accessResult struct {
	// found is nil if this node has no access to Kubernetes. In that case, lack says what is missing.
	found *model.ClusterKubernetes
	lack  string
	// unknown means that Kubernetes has not answered, so there may be access after all.
	unknown bool
}

// addTo reports missing Kubernetes access in a cluster's health. If the cluster is not healthy, the health keeps the
// reason and message of that worse problem.
func (a accessResult) addTo(health *model.ClusterHealth) {
	health.AccessUnknown = a.unknown
	if a.lack != "" && strings.EqualFold(health.Status, model.ClusterHealthy) {
		health.Reason, health.Message = ReasonNoKubernetes, a.lack
	}
}

// accessCheck runs one check of the Kubernetes access at a time. A check may continue after the health probe that
// started it has returned. The zero value is ready for use.
type accessCheck struct {
	// mu guards the other fields. last is nil before the first result. done is nil unless a check runs.
	mu     sync.Mutex
	last   *accessResult
	done   chan struct{}
	cancel context.CancelFunc
	closed bool
}

// result starts a check, unless one is already running or access has been found. It waits briefly for the check, and
// returns the newest result.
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
		ctx, cancel := context.WithTimeout(ctx, maxAccessCheckWait)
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

// close cancels the running check, waits for it to end, and prevents further checks.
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
