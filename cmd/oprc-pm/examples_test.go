package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// Each example applies with --strict, and each method of its classes answers in each cluster.
func TestExamplesRun(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("../../deploy/examples/*.yml")
	if err != nil || len(files) == 0 {
		t.Fatalf("got %d examples, %v", len(files), err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) { inBubble(t, func(t *testing.T) { runExample(t, file) }) })
	}
}

func runExample(t *testing.T, file string) {
	server := startNodeOnPlatform(t)
	said := oprc(t, server, "", "apply", "--strict", "--wait=2m", "-f", file).want(t, cli.ExitOK).err
	for line := range strings.Lines(said) {
		// Each new class that runs everywhere gets the reminder about routers, and each default volume is announced.
		isReminder := strings.Contains(line, "routers must not be linked") || strings.HasSuffix(line, "state_spec: {persistent: false})\n")
		if strings.HasPrefix(line, "warning:") && !isReminder {
			t.Errorf("got %s", line)
		}
	}
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	manifests, err := model.DecodeManifests(data, model.YAML)
	if err != nil {
		t.Fatal(err)
	}
	methods, called := map[[2]string][]model.FunctionBinding{}, 0
	for _, m := range manifests {
		if m.Package != nil {
			for _, class := range m.Package.Classes {
				methods[[2]string{m.Package.Name, class.Key}] = class.FunctionBindings
			}
		}
		for _, d := range m.Deployments {
			for _, method := range methods[[2]string{d.PackageName, d.ClassKey}] {
				args := []string{"invoke", d.Key, method.Name, "--all-clusters"}
				if !method.Stateless {
					args = append(args, "--object", "o")
				}
				oprc(t, server, "", args...).want(t, cli.ExitOK)
				called++
			}
		}
	}
	if called == 0 {
		t.Error("no method was called")
	}
}

// startNodeOnPlatform starts a node with the two clusters of dev --as platform, and returns its URL.
func startNodeOnPlatform(t *testing.T) string {
	t.Helper()
	secrets, platform := t.TempDir(), sim.NewPlatform(sim.PlatformConfig{SecondLength: time.Millisecond})
	node, _ := startNodeWith(t, func(c *config.Config) {
		c.CRM.SecretsDir = secrets
		clear(c.CRM.Clusters)
	})
	server := "http://" + node.Addresses().HTTPAddr
	for _, name := range []string{"oaas-1", "oaas-2"} {
		site := startSim(t, sim.Config{Name: name, Platform: platform})
		if err := errors.Join(os.Mkdir(filepath.Join(secrets, name), 0o700), site.WriteKubeconfig(filepath.Join(secrets, name, "kubeconfig"))); err != nil {
			t.Fatal(err)
		}
		oprc(t, server, "", "create", "cluster", name, "--kubernetes", "--wait", "--url", site.GRPCURL()).want(t, cli.ExitOK)
	}
	return server
}

// The examples in folders need sites to run, but none needs an override.
func TestExamplesInFoldersAreAccepted(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		files, err := filepath.Glob("../../deploy/examples/*/*.yml")
		if err != nil || len(files) == 0 {
			t.Fatalf("got %d examples, %v", len(files), err)
		}
		server, dir := startNodeOnPlatform(t), t.TempDir()
		writeBelow(t, dir, "dist/checkout.wasm", wasmHeader) // the platform's compiler makes the real one
		for _, file := range files {
			if strings.HasPrefix(file, pipelineExample) { // TestFromDevToProduction applies these, in their order
				continue
			}
			if filepath.Base(filepath.Dir(file)) == "hello" { // testproc.TestReadme applies these
				continue
			}
			text, err := os.ReadFile(file)
			check(t, err)
			oprc(t, server, "", "apply", "--strict", "-f", writeBelow(t, dir, filepath.Base(file), string(text))).want(t, cli.ExitOK)
		}
	})
}
