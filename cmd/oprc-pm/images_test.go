package main

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// The platform's Python SDK prints packages without images. With one, they run, and nothing in them
// is told as a mistake.
func TestPackageOfThePythonSDK(t *testing.T) {
	t.Parallel()
	server := startNode(t)
	file := filepath.Join("testdata", "python-sdk.yml") // printed by python -m app gen
	r := oprc(t, server, "", "apply", "-f", file).want(t, cli.ExitUsage)
	contains(t, r.err, "package/hello: Greeter.greet: nothing to run")
	r = oprc(t, server, "", "apply", "-f", file, "--allow", "image:Greeter.greet").want(t, cli.ExitOK)
	equal(t, r.err, "warning: package/hello: Greeter.greet: nothing to run, since container_image or wasm_module_url is missing\n")
	r = oprc(t, server, "", "apply", "-f", file, "--strict", "--image", "ghcr.io/me/app:1").want(t, cli.ExitOK)
	equal(t, r.err, "")
	oprc(t, server, "", "rollout", "status", "Greeter", "--wait=1m").want(t, cli.ExitOK)
	contains(t, oprc(t, server, "", "get", "package", "hello", "-o", "yaml").want(t, cli.ExitOK).out, "container_image: ghcr.io/me/app:1\n")
	progress := regexp.MustCompile(`(?m)^apply: \S+ later\n`) // a rehearsal prints this on a slow machine
	for _, verb := range []string{"diff", "plan", "rehearse"} {
		r := oprc(t, server, "", verb, "-f", file, "--strict", "--image", "ghcr.io/me/app:1").want(t, cli.ExitOK)
		equal(t, verb+": "+progress.ReplaceAllString(r.err, ""), verb+": ")
	}
	oprc(t, server, "", "diff", "-f", file, "--image", "ghcr.io/me/app:2").want(t, cli.ExitFailure)
}

const twoImages = `name: p
classes: [{key: C}]
functions:
- {key: f, provision_config: {container_image: "${IMAGE}", port: 80}}
- {key: g, provision_config: {container_image: old}}
- {key: w, function_type: WASM, provision_config: {wasm_module_url: "https://example.org/w.wasm"}}
deployments:
- {key: d, class_key: C, functions: [{function_key: f, provision_config: {container_image: old}}]}
`

// --image sets what runs, also where a deployment says it, and leaves modules alone.
func TestImages(t *testing.T) {
	t.Parallel()
	server := startServer(t, "memory")
	oprc(t, server, twoImages, "apply", "-f", "-", "--image", "all:1", "--image", "g=one:1").want(t, cli.ExitOK)
	got := oprc(t, server, "", "export").want(t, cli.ExitOK).out
	for line, want := range map[string]int{"container_image: all:1\n": 2, "container_image: one:1\n": 1, "container_image: ": 3, "port: 80\n": 1, "w.wasm\n": 1} {
		if n := strings.Count(got, line); n != want {
			t.Errorf("%q: got %d times, want %d, in\n%s", line, n, want, got)
		}
	}
	for args, want := range map[string]string{
		"--image g=one:1":                   `container_image: must not hold "$"`,
		"--image h=one:1 --image all:1":     "the files have no function h that runs in a container; known: f, g",
		"--image w=one:1 --image all:1":     "the files have no function w that runs in a container; known: f, g",
		"--image One:1":                     "--image One:1: the image must be like registry.example:5000/shop/cart:1.4",
		"--image =one:1":                    "the name of a function is missing",
		"--image all:1 --image all:2":       "has another image already",
		"--image f=one:1 --image f=another": "has another image already",
	} {
		r := local(t, twoImages, append([]string{"apply", "--dry-run=client", "-f", "-"}, strings.Fields(args)...)...).want(t, cli.ExitUsage)
		contains(t, args+": "+r.err, want)
	}
	r := local(t, "name: p\nclasses: []\n", "apply", "--dry-run=client", "-f", "-", "--image", "all:1").want(t, cli.ExitUsage)
	contains(t, r.err, "the files have no function that runs in a container")
}

// Fault: an image in env_overrides, or in a deployment outside the files, won over --image without
// a word.
// Expected: a warning that names it, which --strict does not turn into an error.
func TestImageThatLoses(t *testing.T) {
	t.Parallel()
	server := startServer(t, "memory")
	const pkg = `name: p
classes: [{key: C, function_bindings: [{name: f, function_key: f}, {name: g, function_key: g}]}]
functions: [{key: f, provision_config: {container_image: old}}, {key: g, provision_config: {container_image: old}}, {key: unbound, provision_config: {container_image: old}}]
`
	const deployment = `key: d
package_name: p
class_key: C
env_overrides:
  all: {provision_config: {container_image: "all:1"}}
  one: {functions: [{function_key: g, provision_config: {container_image: "one:1"}}]}
  port: {provision_config: {port: 81}}
  same: {provision_config: {container_image: "new:1"}}
`
	warnings := func(r result) (lines string) {
		for line := range strings.Lines(r.err) {
			if strings.Contains(line, "--image") {
				lines += line
			}
		}
		return lines
	}
	const all, one = "warning: deployment/d: env_overrides.all wins over --image: ", "warning: deployment/d: env_overrides.one wins over --image: g runs one:1\n"
	const both = all + "f runs all:1, g runs all:1\n" + one
	for image, want := range map[string]string{"new:1": both, "f=new:1": all + "f runs all:1\n", "unbound=new:1": ""} {
		for _, verb := range []string{"diff", "plan", "apply --dry-run=client"} {
			r := oprc(t, server, deployment+"---\n"+pkg, append(strings.Fields(verb), "-f", "-", "--strict", "--image", image)...)
			equal(t, verb+" "+image+"\n"+warnings(r), verb+" "+image+"\n"+want)
		}
	}
	const own = "---\n{key: own, package_name: p, class_key: C, functions: [{function_key: f, provision_config: {container_image: old}}]}\n"
	equal(t, warnings(oprc(t, server, deployment+"---\n"+pkg+own, "apply", "-f", "-", "--strict", "--image", "new:1").want(t, cli.ExitOK)), both)

	// The files now hold only the package.
	for _, verb := range []string{"diff", "plan", "apply"} {
		contains(t, warnings(oprc(t, server, pkg, verb, "-f", "-", "--image", "new:2")), one,
			"warning: deployment/own: is not in the files, and its own functions win over --image: f runs new:1\n")
	}
}
