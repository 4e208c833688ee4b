package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
)

// lostQuorum deletes the volumes of two nodes, and recovers the control plane from the third as
// docs/recovery.md says. Afterwards the documents must be the same, and three voters must accept a
// change.
func lostQuorum(ctx context.Context, t *test) error {
	// A node answers a write only after it has applied it. So the survivor has this document.
	if _, err := run(ctx, fmt.Sprintf(shop, "3"), "kubectl", "exec", "-i", "oprc-pm-1", "--", "oprc-pm", "apply", "-f", "-", "--wait=60s"); err != nil {
		return err
	}
	before, err := t.documents(ctx)
	if err != nil {
		return err
	}
	if !strings.Contains(before, "cart-3") {
		return fmt.Errorf("the new deployment is not among the documents: %s", before)
	}
	if err := errors.Join(
		t.kubectl(ctx, "delete", "pvc", "data-oprc-pm-0", "data-oprc-pm-2", "--wait=false"),
		t.kubectl(ctx, "delete", "pod", "oprc-pm-0", "oprc-pm-2"),
		t.kubectl(ctx, "wait", "--for=create", "pod/oprc-pm-0", "pod/oprc-pm-2", "--timeout=2m"),
		t.kubectl(ctx, "wait", "--for=jsonpath={.status.phase}=Running", "pod/oprc-pm-0", "pod/oprc-pm-2", "--timeout=5m"),
	); err != nil {
		return err
	}
	if _, err := t.output(ctx, "exec", "oprc-pm-1", "--", "oprc-pm", "get", "packages", "--timeout=3s"); err == nil {
		return errors.New("the survivor still answers a read that needs a quorum")
	}
	if err := t.recoverFrom(ctx, "1"); err != nil {
		return err
	}
	after, err := t.documents(ctx)
	if err != nil {
		return err
	}
	if before != after {
		return fmt.Errorf("the documents are not the same: %d bytes before, %d after", len(before), len(after))
	}
	_, err = t.inside(ctx, fmt.Sprintf(shop, "4"), "apply", "-f", "-", "--wait=60s")
	return err
}

// recoverFrom stops all nodes, makes one of them the only voter, and waits until there are three
// again.
func (t *test) recoverFrom(ctx context.Context, node string) error {
	if err := errors.Join(scale("0")(ctx, t), t.kubectl(ctx, "wait", "--for=delete", "pod", "-l", "app.kubernetes.io/component=node", "--timeout=2m")); err != nil {
		return err
	}
	log, err := t.repair(ctx, node, "cluster recover --accept-data-loss --yes")
	if err != nil {
		return err
	}
	if !strings.Contains(log, "\ndone;") {
		return fmt.Errorf("the recovery was not done: %s", log)
	}
	if err := errors.Join(scale("3")(ctx, t), t.kubectl(ctx, "rollout", "status", "statefulset/oprc-pm", "--timeout=5m")); err != nil {
		return err
	}
	return t.healthy(ctx, 3)
}

// repair runs a command on the volume of a stopped node, and returns what it prints. The steps are
// those of the shell function in docs/recovery.md.
func (t *test) repair(ctx context.Context, node, command string) (string, error) {
	installed, err := run(ctx, "", t.helm, "get", "values", "oprc-pm", "-o", "yaml")
	if err != nil {
		return "", err
	}
	pod, err := run(ctx, installed, t.helm, "template", "oprc-pm", filepath.Join(t.top, "deploy/chart"), "-f", "-",
		"-s", "templates/repair.yaml", "--set", "repair.node="+node, "--set", "repair.command="+command)
	if err != nil {
		return "", err
	}
	if _, err := run(ctx, pod, "kubectl", "create", "-f", "-"); err != nil {
		return "", err
	}
	if err := t.kubectl(ctx, "wait", "pod/oprc-pm-repair", "--for=jsonpath={..terminated.reason}", "--timeout=10m"); err != nil {
		return "", err
	}
	log, err := t.output(ctx, "logs", "oprc-pm-repair")
	return log, errors.Join(err, t.kubectl(ctx, "delete", "pod", "oprc-pm-repair"))
}
