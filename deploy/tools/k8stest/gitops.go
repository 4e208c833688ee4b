package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"
)

// deployed is a resource that deploys the class of the example, in its simulated cluster.
const deployed = `apiVersion: pm.oaas.io/v1alpha1
kind: OClassDeployment
metadata: {name: %s}
spec: {key: Record, package_name: example, class_key: Record, target_envs: [sim], odgm: {log: %s}}
`

// definedKinds are the kinds in deploy/crds.
var definedKinds = []string{"opackages.pm.oaas.io", "oclassdeployments.pm.oaas.io", "oclusters.pm.oaas.io"}

// gitops applies resources, and then tests the behavior that docs/gitops.md describes for them
// and for the control plane.
func gitops(ctx context.Context, t *test) error {
	crds := filepath.Join(t.top, "deploy/crds/templates")
	defer func() {
		ctx := context.WithoutCancel(ctx)
		// Delete them while the pod still runs, or the resources would wait for it forever.
		_ = t.kubectl(ctx, append([]string{"delete", "crd", "--ignore-not-found", "--timeout=1m"}, definedKinds...)...) // any leftovers show up in the next run
		_ = t.kubectl(ctx, "delete", "clusterrole,clusterrolebinding", "oprc-pm-oprc-pm-gitops", "--ignore-not-found")  // likewise
	}()
	for _, step := range []struct {
		name string
		do   func() error
	}{
		{"install", func() error {
			return errors.Join(t.kubectl(ctx, "apply", "--server-side", "-f", crds), t.kubectl(ctx, "wait", "--for=condition=Established", "--timeout=1m", "-f", crds),
				t.change(ctx, "gitops.enabled=true"), t.kubectl(ctx, "rollout", "status", "deployment/oprc-pm-gitops", "--timeout=2m"))
		}},
		{"refused by the API server", func() error {
			_, err := run(ctx, strings.Replace(fmt.Sprintf(deployed, "record", "info"), "class_key: Record", "class: Record", 1), "kubectl", "apply", "-f", "-")
			if err == nil || !strings.Contains(err.Error(), "unknown field") {
				return fmt.Errorf("got error %w for an unknown field", err)
			}
			return nil
		}},
		{"the example runs", func() error {
			return errors.Join(t.kubectl(ctx, "apply", "-f", filepath.Join(t.top, "deploy/crds/example.yaml")), t.applyLogLevel(ctx, "record", "debug"), t.runs(ctx, "record"))
		}},
		{"an edit is put back", func() error {
			_, err := t.inside(ctx, "{key: Record, package_name: example, class_key: Record, target_envs: [sim], odgm: {log: trace}}", "apply", "-f", "-")
			return errors.Join(err, t.logs(ctx, "debug"), t.until(ctx, func() (string, error) {
				return t.output(ctx, "get", "events", "--field-selector=reason=PutBack", "-o", "jsonpath={.items[*].message}")
			}, "log: trace"))
		}},
		{"undo stays", func() error {
			err := errors.Join(t.applyLogLevel(ctx, "record", "warn"), t.runs(ctx, "record"))
			if err == nil {
				_, err = t.inside(ctx, "", "rollout", "undo", "Record", "--wait=1m")
			}
			return errors.Join(err, t.kubectl(ctx, "wait", `--for=jsonpath={.status.conditions[?(@.type=="Synced")].reason}=RolledBack`, "oclassdeployment/record", "--timeout=30s"),
				t.logs(ctx, "debug"), t.applyLogLevel(ctx, "record", "info"), t.runs(ctx, "record"), t.logs(ctx, "info"))
		}},
		{"two owners", func() error {
			return errors.Join(t.applyLogLevel(ctx, "second", "error"), t.kubectl(ctx, "wait", "--for=condition=Stalled", "oclassdeployment/second", "--timeout=30s"), t.logs(ctx, "info"),
				t.kubectl(ctx, "delete", "oclassdeployment", "record", "--timeout=1m"), t.runs(ctx, "second"), t.logs(ctx, "error"))
		}},
		{"the control plane is away", func() error {
			err := errors.Join(scale("0")(ctx, t), t.kubectl(ctx, "wait", "--for=delete", "pod", "-l", "app.kubernetes.io/component=node", "--timeout=2m"), t.applyLogLevel(ctx, "second", "warn"),
				t.kubectl(ctx, "wait", "--for=condition=Synced=Unknown", "oclassdeployment/second", "--timeout=1m"))
			return errors.Join(err, scale("3")(ctx, t), t.healthy(ctx, 3), t.runs(ctx, "second"), t.logs(ctx, "warn"))
		}},
		{"delete", func() error {
			err := t.kubectl(ctx, "delete", "oclassdeployment", "second", "--timeout=2m")
			if _, there := t.inside(ctx, "", "get", "deployment", "Record"); there == nil {
				err = errors.Join(err, errors.New("the deployment is still there"))
			}
			return err
		}},
		{"definitions deleted", func() error {
			err := errors.Join(t.applyLogLevel(ctx, "record", "info"), t.runs(ctx, "record"), t.kubectl(ctx, append([]string{"delete", "crd", "--timeout=1m"}, definedKinds...)...))
			return errors.Join(err, t.logs(ctx, "info"))
		}},
	} {
		began := time.Now()
		err := step.do()
		if err != nil {
			return fmt.Errorf("%s: %w", step.name, err)
		}
		fmt.Printf("  %-26s %4.0fs\n", step.name, time.Since(began).Seconds())
	}
	return nil
}

// applyLogLevel applies a resource that sets a log level.
func (t *test) applyLogLevel(ctx context.Context, name, level string) error {
	_, err := run(ctx, fmt.Sprintf(deployed, name, level), "kubectl", "apply", "-f", "-")
	return err
}

// runs waits until the current spec of a resource is running.
func (t *test) runs(ctx context.Context, name string) error {
	generation, err := t.output(ctx, "get", "oclassdeployment", name, "-o", "jsonpath={.metadata.generation}")
	return errors.Join(err, t.kubectl(ctx, "wait", "--for=jsonpath={.status.observedGeneration}="+generation, "oclassdeployment/"+name, "--timeout=1m"),
		t.kubectl(ctx, "wait", "--for=condition=Ready", "oclassdeployment/"+name, "--timeout=2m"))
}

// logs waits until the desired state in the control plane has that log level.
func (t *test) logs(ctx context.Context, level string) error {
	return t.until(ctx, func() (string, error) { return t.inside(ctx, "", "get", "deployment", "Record", "-o", "yaml") }, "log: "+level)
}

// until waits up to 30 s for a text to appear in the result of ask.
func (t *test) until(ctx context.Context, ask func() (string, error), text string) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	tick := time.NewTicker(500 * time.Millisecond)
	defer tick.Stop()
	for {
		got, err := ask()
		if err == nil && strings.Contains(got, text) {
			return nil
		}
		select {
		case <-ctx.Done():
			return errors.Join(fmt.Errorf("%q is not in it after 30 s:\n%s", text, got), err)
		case <-tick.C:
		}
	}
}
