package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// issuer lets the cluster's own service accounts call the control plane, as deploy/chart/values.yaml
// describes.
func issuer(ctx context.Context, t *test) ([]string, error) {
	announced, err := t.output(ctx, "get", "--raw", "/.well-known/openid-configuration")
	if err != nil {
		return nil, err
	}
	_, rest, _ := strings.Cut(announced, `"issuer":"`)
	url, _, found := strings.Cut(rest, `"`)
	if !found {
		return nil, fmt.Errorf("the cluster does not say who it is: %s", announced)
	}
	const edge, pod = "config.auth.issuers.edge.", "/var/run/secrets/kubernetes.io/serviceaccount/"
	return []string{
		edge + "url=" + url, edge + "audiences={oprc-pm}", edge + "jwks_url=https://kubernetes.default.svc/openid/v1/jwks",
		edge + "jwks_token_file=" + pod + "token", edge + "ca_file=" + pod + "ca.crt",
	}, nil
}

// A team's pod has its own service account, and gets a token for the control plane from Kubernetes.
const member = `{"spec": {
  "serviceAccountName": "ci",
  "securityContext": {"runAsNonRoot": true, "runAsUser": 65532, "seccompProfile": {"type": "RuntimeDefault"}},
  "containers": [{
    "name": %[1]q, "image": %[2]q, "args": ["oprc-pm", %[3]s], "stdin": true, "stdinOnce": true,
    "securityContext": {"allowPrivilegeEscalation": false, "capabilities": {"drop": ["ALL"]}},
    "env": [{"name": "OPRC_SERVER", "value": "https://oprc-pm:8443"}, {"name": "OPRC_CA_FILE", "value": "/var/run/oprc/ca.crt"}, {"name": "OPRC_TOKEN_FILE", "value": "/var/run/oprc/token"}],
    "volumeMounts": [{"name": "oprc", "mountPath": "/var/run/oprc", "readOnly": true}]
  }],
  "volumes": [{"name": "oprc", "projected": {"sources": [{"configMap": {"name": "oprc-pm-ca"}}, {"serviceAccountToken": {"audience": "oprc-pm", "path": "token"}}]}}]
}}`

// asTeam runs an oprc-pm command in a pod of the team, and returns its output.
func (t *test) asTeam(ctx context.Context, input string, args ...string) (string, error) {
	quoted := make([]string, len(args))
	for i, arg := range args {
		quoted[i] = fmt.Sprintf("%q", arg)
	}
	name := fmt.Sprintf("ci-%d", time.Now().UnixNano())
	_, failed := run(ctx, input, "kubectl", "run", name, "--image", t.image, "--restart=Never", "-i", "--quiet",
		"--overrides", fmt.Sprintf(member, name, t.image, strings.Join(quoted, ", ")))
	// Output from before kubectl attaches is only in the pod's log.
	out, err := t.output(ctx, "logs", name)
	if err := errors.Join(err, t.kubectl(ctx, "delete", "pod", name, "--wait=false")); err != nil {
		return "", err
	}
	if failed != nil {
		return out, fmt.Errorf("oprc-pm %s: %s", strings.Join(args, " "), out)
	}
	return out, nil
}

// owned is a package that runs in the cluster.
const owned = `name: %[1]s
classes: [{key: Cart, function_bindings: [{name: add, function_key: add, access_modifier: PUBLIC, stateless: true}]}]
functions: [{key: add, function_type: CUSTOM, provision_config: {container_image: "example.com/add:1"}}]
deployments: [{key: cart-%[1]s, package_name: %[1]s, class_key: Cart, target_envs: [sim]}]
`

// aTeamsAccount checks that a service account can deploy its own package in its project, and no
// other package.
func aTeamsAccount(ctx context.Context, t *test) error {
	settings, err := issuer(ctx, t)
	if err != nil {
		return err
	}
	if err := errors.Join(t.change(ctx, settings...), t.kubectl(ctx, "create", "serviceaccount", "ci")); err != nil {
		return err
	}
	for _, args := range [][]string{
		{"project", "create", "team"},
		{"access", "grant", "developer", "edge:system:serviceaccount:" + namespace + ":ci", "--project", "team"},
	} {
		if _, err := t.inside(ctx, "", args...); err != nil {
			return err
		}
	}
	if _, err := t.inside(ctx, fmt.Sprintf(owned, "of-others"), "apply", "-f", "-"); err != nil {
		return err
	}
	if _, err := t.asTeam(ctx, fmt.Sprintf(owned, "team"), "apply", "-f", "-", "--wait=60s"); err != nil {
		return fmt.Errorf("the team's own package: %w", err)
	}
	for _, refused := range []struct {
		args []string
		says string
	}{
		{[]string{"apply", "-f", "-"}, "the name is taken"},
		{[]string{"delete", "package", "of-others"}, "does not exist"},
		{[]string{"get", "package", "of-others"}, "does not exist"},
	} {
		if out, err := t.asTeam(ctx, fmt.Sprintf(owned, "of-others"), refused.args...); err == nil || !strings.Contains(out, refused.says) {
			return fmt.Errorf("%s of what is of others: got %q, want it refused: %s", refused.args[0], out, refused.says)
		}
	}
	seen, err := t.asTeam(ctx, "", "get", "packages", "-o", "json")
	if err == nil && (!strings.Contains(seen, `"team"`) || strings.Contains(seen, "of-others")) {
		err = fmt.Errorf("the team sees %s, want its own package alone", seen)
	}
	return err
}
