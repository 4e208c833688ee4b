package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// promptly is how soon an installation must be ready.
const promptly = 15 * time.Second

// values are common to all installations here: small, with a backup store and a cluster.
const values = `image: {repository: %q, tag: %q}
volume: {size: 1Gi}
resources: {requests: {cpu: 50m, memory: 128Mi}, limits: {memory: 1Gi}}
config: {crm: {clusters: {sim: {base_url: "http://crm-sim:8081"}}}}
backup:
  interval: 1h
  s3: {endpoint: "http://%s", bucket: %s, path_style: true}
  secret: s3
`

// around holds the objects that accompany an installation: rules for its pods, the store's keys,
// and a cluster that refuses outdated control planes.
const around = `
apiVersion: v1
kind: Namespace
metadata: {name: oprc-pm, labels: {pod-security.kubernetes.io/enforce: restricted}}
---
apiVersion: v1
kind: Secret
metadata: {name: s3, namespace: oprc-pm}
stringData: {access_key: key, secret_key: secret}
---
apiVersion: v1
kind: Service
metadata: {name: crm-sim, namespace: oprc-pm}
spec: {selector: {app: crm-sim}, ports: [{port: 8081}]}
---
apiVersion: v1
kind: Pod
metadata: {name: crm-sim, namespace: oprc-pm, labels: {app: crm-sim}}
spec:
  securityContext: {runAsNonRoot: true, runAsUser: 65532, seccompProfile: {type: RuntimeDefault}}
  containers:
    - name: crm-sim
      image: %q
      args: [oprc-pm, crm-sim, --name, sim, --listen, "0.0.0.0:8081"]
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
`

// prepare creates an empty namespace, and the objects that accompany an installation.
func (t *test) prepare(ctx context.Context) error {
	t.uninstall(ctx)
	if _, err := run(ctx, fmt.Sprintf(around, t.image), "kubectl", "apply", "-f", "-"); err != nil {
		return err
	}
	return t.kubectl(ctx, "wait", "--for=condition=Ready", "pod/crm-sim", "--timeout=2m")
}

// uninstall removes everything, including the volumes.
func (t *test) uninstall(ctx context.Context) {
	if err := t.kubectl(ctx, "delete", "namespace", namespace, "--ignore-not-found", "--timeout=3m"); err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
}

// apply installs the chart, or changes its settings, and waits until all nodes run with them.
func (t *test) apply(ctx context.Context, settings ...string) error {
	repository, tag, _ := strings.Cut(t.image, ":")
	file := filepath.Join(t.dir, "values.yaml")
	if err := os.WriteFile(file, fmt.Appendf(nil, values, repository, tag, t.backups, bucket), 0o600); err != nil {
		return err
	}
	args := []string{"upgrade", "--install", "oprc-pm", filepath.Join(t.top, "deploy/chart"), "-f", file}
	for _, setting := range settings {
		args = append(args, "--set", setting)
	}
	if _, err := run(ctx, "", t.helm, args...); err != nil {
		return err
	}
	return t.kubectl(ctx, "wait", "--for=jsonpath={.status.readyReplicas}=3", "statefulset/oprc-pm", "--timeout=5m")
}

// change is apply for a running installation.
func (t *test) change(ctx context.Context, settings ...string) error {
	if err := t.apply(ctx, settings...); err != nil {
		return fmt.Errorf("%s: %w", settings, err)
	}
	return errors.Join(t.kubectl(ctx, "rollout", "status", "statefulset/oprc-pm", "--timeout=8m"), t.healthy(ctx, 3))
}

// install installs the chart with its defaults, and gives the clients what they need.
func (t *test) install(ctx context.Context) error {
	if err := t.prepare(ctx); err != nil {
		return err
	}
	began := time.Now()
	if err := t.apply(ctx); err != nil {
		return err
	}
	took, verdict := time.Since(began), "ok"
	if took > promptly {
		verdict = fmt.Sprintf("FAILED: more than %s", promptly)
	}
	fmt.Printf("%-22s %4.0fs  %s\n", "installed and ready", took.Seconds(), verdict)
	if err := t.healthy(ctx, 3); err != nil {
		return err
	}
	if err := t.admit(ctx); err != nil {
		return err
	}
	if took > promptly {
		return errSlow
	}
	return nil
}

var errSlow = errors.New("the installation was not ready in time")

// admit creates an admin token for the clients, and gives them the authority to trust.
func (t *test) admit(ctx context.Context) error {
	token, err := t.inside(ctx, "", "access", "init")
	if err != nil {
		return err
	}
	authority, err := t.authority(ctx)
	t.clients.become(strings.TrimSpace(token), authority)
	return err
}

func (t *test) authority(ctx context.Context) (string, error) {
	return t.output(ctx, "get", "configmap", "oprc-pm-ca", "-o", `jsonpath={.data.ca\.crt}`)
}
