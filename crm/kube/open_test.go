package kube

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOpen(t *testing.T) {
	t.Parallel()
	file := kubeconfig(t, "https://127.0.0.1:1")
	for _, test := range []struct {
		name string
		cfg  Config
		want string
	}{
		{"current context", Config{Kubeconfig: file}, "oaas"},
		{"context without a namespace", Config{Kubeconfig: file, Context: "there"}, "default"},
		{"own namespace", Config{Kubeconfig: file, Context: "there", Namespace: "mine"}, "mine"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			n, err := Open(test.cfg)
			if err != nil {
				t.Fatal(err)
			}
			defer n.Close()
			if n.name != test.want {
				t.Errorf("namespace is %q, want %q", n.name, test.want)
			}
		})
	}
}

// TestOpenKeepsSecrets: what is wrong with a file is told without what is in it.
func TestOpenKeepsSecrets(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "kubeconfig")
	user := "{name: u, user: {token: very-secret}}"
	if err := os.WriteFile(file, fmt.Appendf(nil, "apiVersion: v1\nkind: Config\nusers: [%s, %s]\n", user, user), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(Config{Kubeconfig: file}); err == nil || strings.Contains(err.Error(), "secret") || !strings.Contains(err.Error(), "is not a valid kubeconfig") {
		t.Errorf("error is %v, want that the file is not valid, without its token", err)
	}
}

func TestOpenFails(t *testing.T) {
	// The tests may themselves run in a pod.
	t.Setenv("KUBERNETES_SERVICE_HOST", "")
	for _, test := range []struct {
		name string
		cfg  Config
		want string
	}{
		{"no file", Config{Kubeconfig: filepath.Join(t.TempDir(), "none")}, "no such file"},
		{"no such context", Config{Kubeconfig: kubeconfig(t, "https://127.0.0.1:1"), Context: "nowhere"}, "context: nowhere"},
		{"context without a file", Config{Context: "here"}, "a context needs a kubeconfig"},
		{"outside Kubernetes", Config{}, "a kubeconfig is needed"},
	} {
		t.Run(test.name, func(t *testing.T) {
			if _, err := Open(test.cfg); err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("error is %v, want %q in it", err, test.want)
			}
		})
	}
}
