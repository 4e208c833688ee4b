package main

import (
	"context"
	"errors"
	"time"
)

// interruption is how long writes may fail when nodes are lost without warning. A case with a
// shorter limit is one that clients must not notice.
const interruption = 30 * time.Second

// A testCase does something to the control plane.
type testCase struct {
	name string
	// gap limits the time between two successful writes.
	gap time.Duration
	// voters is the expected number of voters afterwards.
	voters int
	// faults is true if the case needs a program that breaks machines.
	faults bool
	strike func(ctx context.Context, t *test) error
	// before, if set, prepares a different installation for the case.
	before func(ctx context.Context, t *test) error
}

const unnoticed = 5 * time.Second

var cases = []testCase{
	{name: "rolling restart", gap: unnoticed, voters: 3, strike: func(ctx context.Context, t *test) error {
		return errors.Join(t.kubectl(ctx, "rollout", "restart", "statefulset/oprc-pm"), t.kubectl(ctx, "rollout", "status", "statefulset/oprc-pm", "--timeout=8m"))
	}},
	{name: "leader killed", gap: interruption, voters: 3, strike: func(ctx context.Context, t *test) error {
		leader, err := t.leader(ctx)
		return errors.Join(err, t.kill(ctx, leader))
	}},
	{name: "3 to 5 nodes", gap: unnoticed, voters: 5, strike: scale("5")},
	{name: "5 to 3 nodes", gap: unnoticed, voters: 3, strike: scale("3")},
	{name: "all addresses new", gap: interruption, voters: 3, strike: func(ctx context.Context, t *test) error {
		return t.kill(ctx, "-l", "app.kubernetes.io/component=node")
	}},
	{name: "3 to 0 to 3 nodes", gap: 3 * time.Minute, voters: 3, strike: func(ctx context.Context, t *test) error {
		return errors.Join(scale("0")(ctx, t), t.kubectl(ctx, "wait", "--for=delete", "pod", "-l", "app.kubernetes.io/component=node", "--timeout=2m"), scale("3")(ctx, t))
	}},
	{name: "a volume lost", gap: interruption, voters: 3, strike: func(ctx context.Context, t *test) error {
		return errors.Join(t.kubectl(ctx, "delete", "pvc", "data-oprc-pm-1", "--wait=false"), t.kubectl(ctx, "delete", "pod", "oprc-pm-1"),
			t.kubectl(ctx, "rollout", "status", "statefulset/oprc-pm", "--timeout=5m"))
	}},
	{name: "a machine dies", gap: interruption, voters: 3, faults: true, strike: machine("kill", "start")},
	{name: "a machine is cut off", gap: interruption, voters: 3, faults: true, strike: machine("cut", "heal")},
	// A gap of 0 means that the case runs without load.
	{name: "resources", voters: 3, strike: gitops},
	{name: "backup and restore", voters: 3, strike: restore},
	{name: "a lost quorum", voters: 3, strike: lostQuorum},
	{name: "a team's account", voters: 3, strike: aTeamsAccount},
	{name: "open to closed to open", gap: unnoticed, voters: 3, before: openInstallation, strike: secure},
}

func scale(replicas string) func(context.Context, *test) error {
	return func(ctx context.Context, t *test) error {
		return t.kubectl(ctx, "scale", "statefulset/oprc-pm", "--replicas="+replicas)
	}
}

// kill kills pods without warning, and waits for their replacements.
func (t *test) kill(ctx context.Context, pods ...string) error {
	args := append([]string{"delete", "pod", "--force", "--grace-period=0"}, pods...)
	return errors.Join(t.kubectl(ctx, args...), t.kubectl(ctx, "rollout", "status", "statefulset/oprc-pm", "--timeout=5m"))
}

// machine breaks the leader's machine for a minute.
func machine(breaks, repairs string) func(context.Context, *test) error {
	return func(ctx context.Context, t *test) error {
		leader, err := t.leader(ctx)
		if err != nil {
			return err
		}
		host, err := t.output(ctx, "get", "pod", leader, "-o", "jsonpath={.spec.nodeName}")
		if err != nil {
			return err
		}
		err = t.fault(ctx, breaks, host)
		select {
		case <-ctx.Done():
		case <-time.After(time.Minute):
		}
		return errors.Join(err, t.fault(ctx, repairs, host))
	}
}
