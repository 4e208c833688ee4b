package health

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/model"
)

// probe asks a CRM for its cluster's health. It returns soon after ctx ends, and at the latest after the timeout. Time
// in which this node is overloaded extends the timeout, see fetchHealth.
func (m *Monitor) probe(ctx context.Context, cluster model.Cluster) observation {
	return m.probeWithin(ctx, cluster, m.cfg.Timeout)
}

func (m *Monitor) probeWithin(ctx context.Context, cluster model.Cluster, timeout time.Duration) observation {
	if !m.deps.Configured(cluster) {
		return observation{outcome: unusable, reason: ReasonNotConfigured, message: "this node has no configuration of the cluster"}
	}
	client, known := m.deps.Fleet.Client(cluster.Name)
	if !known {
		return observation{outcome: unusable, reason: ReasonNoClient, message: "there is no client for the cluster", absent: true}
	}
	report, took, err := m.fetchHealth(ctx, client, timeout)
	o := observation{took: took}
	if err == nil {
		o.report = sanitise(report, cluster.Name)
		if cluster.Kubernetes == nil && crm.DetectedKubernetes(client) != nil {
			m.deps.OnSettingDetected(cluster.Name)
		}
	} else {
		o.outcome, o.reason, o.message = explainProbe(err)
		o.definite = crm.ReasonOf(err) == crm.ReasonNoCRM
		if crm.ReasonOf(err) == crm.ReasonSpeaksGRPC {
			m.deps.OnSettingDetected(cluster.Name)
		}
	}
	if m.deps.Agent != nil && model.IsSiteURL(cluster.BaseURL) && ctx.Err() == nil {
		m.addAgent(ctx, cluster.Name, &o)
		o.report.OfflineStart = m.offlineStart(cluster.Name, report.OfflineStart)
	}
	if ctx.Err() == nil {
		m.metrics.probed(o)
	}
	return o
}

// fetchHealth requests a CRM's health report. Time in which this node lags (Deps.Lag) does not count toward the
// timeout, because the answer may have arrived without being read. So an attempt that fails while this node lags is
// repeated, each time with twice the timeout. took is the duration of the successful attempt, or else of all attempts,
// minus the lag.
func (m *Monitor) fetchHealth(ctx context.Context, client crm.Client, timeout time.Duration) (report model.ClusterHealth, took time.Duration, err error) {
	for patience := timeout; ; patience *= 2 {
		began, lagBefore := time.Now(), m.deps.Lag()
		attempt, cancel := context.WithTimeout(ctx, patience)
		report, err = client.Health(attempt)
		cancel()
		lagged := m.deps.Lag() - lagBefore
		own := time.Since(began) - lagged
		if err == nil {
			return report, own, nil
		}
		if took += own; took >= timeout || lagged < timeout/10 || ctx.Err() != nil {
			return report, min(took, timeout), err
		}
	}
}

// hedgedProbe is like probe, but sends a second probe in parallel if the first is not answered soon. So one lost packet
// does not make a cluster look lost, and if the cluster is really down, both probes have failed by the first one's
// timeout. An answer to either probe counts as success.
func (m *Monitor) hedgedProbe(ctx context.Context, cluster model.Cluster) observation {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan observation, 2)
	ask := func(timeout time.Duration) {
		wg.Go(func() { results <- m.probeWithin(ctx, cluster, timeout) })
	}
	ask(m.cfg.Timeout)
	retry := time.NewTimer(m.cfg.RetryAfter)
	defer retry.Stop()
	select {
	case o := <-results:
		return o
	case <-retry.C:
		ask(max(m.cfg.Timeout-m.cfg.RetryAfter, m.cfg.RetryAfter))
	}
	first := <-results
	if !first.failed() {
		return first
	}
	second := <-results
	second.twice = second.failed()
	return second
}

// explainProbe classifies the error of a probe. A CRM that refuses to report its health is treated
// like a silent one. A CRM that rejects our credentials is alive: expired credentials must not move
// deployments off it.
func explainProbe(err error) (o outcome, reason, message string) {
	var call *crm.CallError
	message = "the probe failed"
	if errors.As(err, &call) {
		message = printable(call.Message, maxMessage)
	}
	switch {
	case call != nil && call.NotSent && call.Class == crm.ClassTerminal:
		return unusable, ReasonNoClient, message
	case call != nil && (call.Status == statusUnauthorized || call.Status == statusForbidden):
		return unusable, ReasonCallerRefused, message
	case crm.ReasonOf(err) == crm.ReasonNotListening:
		return refused, ReasonProbeFailed, message
	}
	return missed, ReasonProbeFailed, message
}

// explainCall turns the outcome of a regular call to a CRM (one by the dispatcher, not a probe) into an observation. It
// returns false if the outcome says nothing about the cluster.
func explainCall(err error) (observation, bool) {
	o := observation{call: true}
	var call *crm.CallError
	switch {
	case err == nil:
		return o, true
	case !errors.As(err, &call) || call.Class == crm.ClassCanceled:
		return o, false
	case call.Class != crm.ClassRetryable || call.Status == statusTooManyRequests:
		// A CRM that refuses a call is alive. A call that was not sent proves nothing.
		return o, !call.NotSent
	case call.Reason == crm.ReasonNoSlot:
		return o, false
	case call.Status == statusInternal:
		// The CRM is alive but fails on this particular request. That must not block other
		// deployments.
		return o, false
	}
	o.outcome, o.reason, o.message = missed, ReasonCallsFailed, printable(call.Message, maxMessage)
	if call.Reason == crm.ReasonNotListening {
		o.outcome = refused
	}
	return o, true
}

// HTTP statuses from a CRM that is alive: it denies access, is busy, or fails on this one call.
const (
	statusUnauthorized    = 401
	statusForbidden       = 403
	statusTooManyRequests = 429
	statusInternal        = 500
)
