package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	monitoring "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	"helm.sh/helm/v4/pkg/chart/v2/lint"
	"helm.sh/helm/v4/pkg/chart/v2/lint/support"
	"helm.sh/helm/v4/pkg/strvals"
	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/scheme"
	gateway "sigs.k8s.io/gateway-api/apis/v1"
	"sigs.k8s.io/yaml"
)

const top = "../../.."

// kinds are all that the chart may make.
func kinds(t *testing.T) *runtime.Scheme {
	t.Helper()
	all := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{scheme.AddToScheme, gateway.Install, monitoring.AddToScheme, certmanager.AddToScheme} {
		if err := add(all); err != nil {
			t.Fatal(err)
		}
	}
	return all
}

// decoded reads objects as strictly as an API server does.
func decoded(t *testing.T, objects []string) []runtime.Object {
	t.Helper()
	known := kinds(t)
	var all []runtime.Object
	for _, text := range objects {
		var head struct{ APIVersion, Kind string }
		if err := yaml.Unmarshal([]byte(text), &head); err != nil {
			t.Fatalf("%v\n%s", err, text)
		}
		object, err := known.New(schema.FromAPIVersionAndKind(head.APIVersion, head.Kind))
		if err != nil {
			t.Fatal(err)
		}
		if err := yaml.UnmarshalStrict([]byte(text), object); err != nil {
			t.Errorf("%v\n%s", err, text)
		}
		// That reader turns numbers and truth values into text where text is wanted. An API server doesn't.
		if asJSON, err := yaml.YAMLToJSON([]byte(text)); err != nil {
			t.Fatal(err)
		} else if err := json.Unmarshal(asJSON, object); err != nil {
			t.Errorf("%v\n%s", err, text)
		}
		all = append(all, object)
	}
	return all
}

func only[T runtime.Object](t *testing.T, objects []runtime.Object, name string) T {
	t.Helper()
	for _, object := range objects {
		if found, ok := object.(T); ok && nameOf(t, object) == name {
			return found
		}
	}
	var none T
	t.Fatalf("there is no %T %s", none, name)
	return none
}

func nameOf(t *testing.T, object runtime.Object) string {
	t.Helper()
	named, ok := object.(interface{ GetName() string })
	if !ok {
		t.Fatalf("%T has no name", object)
	}
	return named.GetName()
}

func valuesOf(t *testing.T, file string) map[string]any {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	values := map[string]any{}
	if err := yaml.UnmarshalStrict(text, &values); err != nil {
		t.Fatal(err)
	}
	return values
}

// TestValues lints and renders the chart with each set of values, and reads the result strictly.
func TestValues(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("testdata/*.yaml")
	if err != nil || len(files) < 9 {
		t.Fatalf("got %d sets of values (%v)", len(files), err)
	}
	for _, file := range append(files, filepath.Join(top, "deploy/chart/trial.yaml"), filepath.Join(top, "deploy/chart/etcd.yaml")) {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".yaml"), func(t *testing.T) {
			t.Parallel()
			values := valuesOf(t, file)
			for _, message := range lint.RunAll(filepath.Join(top, chartDir), values, namespace).Messages {
				if message.Severity >= support.WarningSev {
					t.Error(message)
				}
			}
			objects, err := render(filepath.Join(top, chartDir), values)
			if err != nil {
				t.Fatal(err)
			}
			all := decoded(t, objects)
			seen := map[string]bool{}
			for i, object := range all {
				id := object.GetObjectKind().GroupVersionKind().Kind + "/" + object.(interface{ GetNamespace() string }).GetNamespace() + "/" + nameOf(t, object)
				if seen[id] {
					t.Errorf("%s is there twice:\n%s", id, objects[i])
				}
				seen[id] = true
			}
			checkPod(t, only[*apps.StatefulSet](t, all, "oprc-pm").Spec.Template.Spec)
			checkConfig(t, only[*core.ConfigMap](t, all, "oprc-pm").Data)
		})
	}
}

// checkPod checks what must hold for any values.
func checkPod(t *testing.T, pod core.PodSpec) {
	t.Helper()
	mounted := map[string]bool{"data": true} // of the claim
	for _, volume := range pod.Volumes {
		mounted[volume.Name] = true
		if volume.EmptyDir != nil {
			t.Errorf("volume %s is an emptyDir: kubectl drain refuses such pods", volume.Name)
		}
		if volume.Projected != nil {
			for _, source := range volume.Projected.Sources {
				if source.Secret != nil && strings.HasSuffix(source.Secret.Name, "-authorities") {
					t.Error("a node has the authorities' keys")
				}
			}
		}
	}
	for _, c := range pod.Containers {
		for _, mount := range c.VolumeMounts {
			if !mounted[mount.Name] {
				t.Errorf("container %s mounts %s, which is not there", c.Name, mount.Name)
			}
		}
	}
	for _, spread := range pod.TopologySpreadConstraints {
		if spread.NodeTaintsPolicy == nil || *spread.NodeTaintsPolicy != core.NodeInclusionPolicyHonor {
			t.Errorf("the spread over %s counts machines that take no pods", spread.TopologyKey)
		}
	}
	if pod.EnableServiceLinks == nil || *pod.EnableServiceLinks {
		t.Error("Services may set the program's variables")
	}
}

// TestPodPatch: entries of a name are merged, others stay, null removes.
func TestPodPatch(t *testing.T) {
	t.Parallel()
	objects, err := render(filepath.Join(top, chartDir), valuesOf(t, "testdata/patched.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	pod := only[*apps.StatefulSet](t, decoded(t, objects), "oprc-pm").Spec.Template
	var names, variables []string
	for _, c := range pod.Spec.Containers {
		names = append(names, c.Name)
	}
	for _, v := range pod.Spec.Containers[0].Env {
		variables = append(variables, v.Name+"="+v.Value)
	}
	if want := []string{"oprc-pm", "sidecar"}; !slices.Equal(names, want) {
		t.Errorf("got containers %q, want %q", names, want)
	}
	if want := []string{"POD_NAME=", "POD_IP=", "TMPDIR=/data/tmp", "OPRC_SCRIPTS_ARTIFACT_ADDR=0.0.0.0:8082", "OPRC_AGENTS_IMAGE=registry.example.com/oprc-pm:TAG", "OPRC_SERVER=unix:///data/node/admin.sock", "HTTPS_PROXY=http://proxy:3128"}; !slices.Equal(variables, want) {
		t.Errorf("got variables %q, want %q", variables, want)
	}
	if pod.Spec.Containers[0].Lifecycle != nil || pod.Spec.Containers[0].LivenessProbe == nil || pod.Annotations["team"] != "oaas" ||
		pod.Annotations["checksum/config"] == "" || pod.Spec.NodeSelector["disk"] != "ssd" {
		t.Errorf("got %+v", pod)
	}
}

// TestScalingRestartsNothing: between three and five nodes the pods' template is the same.
func TestScalingRestartsNothing(t *testing.T) {
	t.Parallel()
	pods := map[float64]string{}
	for _, replicas := range []float64{0, 3, 5} {
		objects, err := render(filepath.Join(top, chartDir), map[string]any{"replicas": replicas})
		if err != nil {
			t.Fatal(err)
		}
		text, err := yaml.Marshal(only[*apps.StatefulSet](t, decoded(t, objects), "oprc-pm").Spec.Template)
		if err != nil {
			t.Fatal(err)
		}
		pods[replicas] = string(text)
	}
	if pods[3] != pods[5] || pods[3] != pods[0] {
		t.Error("another number of replicas changes the pods")
	}
}

// TestRefusedValues: the chart refuses misspelled values, unrequested open access, and an image
// that does not exist.
func TestRefusedValues(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		"replica: 3":                             "replica",
		"replicas: 2":                            "replicas",
		"auth: {mode: on}":                       "mode",
		"tls: {source: none}":                    "auth.mode enforce needs encryption",
		"tls: {source: cert-manager}":            "tls.issuer",
		"backup: {s3: {}, restore_if_empty: on}": "restore_if_empty",
		"podPatch: {containers: []}":             "containers",
		"image: {tag: v1}":                       "make image PUSH=",
		"image: {repository: example.com/pm}":    "make image PUSH=",
	} {
		if _, err := render(filepath.Join(top, chartDir), parsed(t, values)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got error %v, want %q in it", values, err, want)
		}
	}
}

// TestManifests: what is installed without Helm is what the chart says.
func TestManifests(t *testing.T) {
	t.Parallel()
	for _, m := range manifests {
		want, err := m.render(top)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(filepath.Join(top, m.file)); err != nil || string(got) != want {
			t.Errorf("%s is not what deploy/chart makes: run make manifests (%v)", m.file, err)
		}
	}
}

// TestGitops: the nodes know the pod by its account, and it finds what it mounts.
func TestGitops(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ values, issuer, arguments string }{
		{"gitops", "kubernetes", "--server=https://oprc-pm:8443 --namespace=office --namespace=shop=retail --ca-file=/etc/oprc-pm/ca.crt --token-file=/etc/oprc-pm/token"},
		{"gitops-issuer", "edge", "--server=https://oprc-pm:8443 --namespace=oprc-pm --ca-file=/etc/oprc-pm/ca.crt --token-file=/etc/oprc-pm/token"},
	} {
		objects, err := render(filepath.Join(top, chartDir), valuesOf(t, "testdata/"+test.values+".yaml"))
		if err != nil {
			t.Fatal(err)
		}
		all := decoded(t, objects)
		pod := only[*apps.Deployment](t, all, "oprc-pm-gitops").Spec.Template.Spec
		checkPod(t, pod)
		if arguments := strings.Join(pod.Containers[0].Args, " "); !strings.HasSuffix(arguments, test.arguments) {
			t.Errorf("%s: got %s, want %s", test.values, arguments, test.arguments)
		}
		files := only[*core.ConfigMap](t, all, "oprc-pm").Data
		if want := "principal: " + test.issuer + ":system:serviceaccount:" + namespace + ":" + pod.ServiceAccountName + "\n"; !strings.Contains(files["grants.yaml"], want) {
			t.Errorf("%s: %q is not in\n%s", test.values, want, files["grants.yaml"])
		}
		issuers := checkConfig(t, files).Auth.Issuers
		if issuer := issuers[test.issuer]; len(issuers) != 1 || len(issuer.Audiences) != 1 || issuer.Audiences[0] != "oprc-pm" {
			t.Errorf("%s: got issuers %+v", test.values, issuers)
		}
	}
}

// TestEarlierValues: helm upgrade --reuse-values brings those of a chart that knew no gitops.
func TestEarlierValues(t *testing.T) {
	t.Parallel()
	if _, err := render(filepath.Join(top, chartDir), map[string]any{"gitops": nil}); err != nil {
		t.Error(err)
	}
}

// TestReadmesInstall renders the chart with the values of the README's command.
func TestReadmesInstall(t *testing.T) {
	t.Parallel()
	readme, err := os.ReadFile(filepath.Join(top, "README.md"))
	if err != nil {
		t.Fatal(err)
	}
	command := regexp.MustCompile(`helm install oprc-pm (\S+) .* --set (.*)\$\(deploy/version`).FindStringSubmatch(string(readme))
	if command == nil {
		t.Fatal("the README has no helm install")
	}
	values, err := strvals.Parse(command[2] + "1.0.0")
	if err != nil {
		t.Fatal(err)
	}
	objects, err := render(filepath.Join(top, command[1]), values)
	if err != nil {
		t.Fatal(err)
	}
	set := only[*apps.StatefulSet](t, decoded(t, objects), "oprc-pm")
	if got := set.Spec.Template.Spec.Containers[0].Image; *set.Spec.Replicas != 3 || got != "REGISTRY/oprc-pm:1.0.0" {
		t.Errorf("got %d replicas of %s, want 3 of the README's image", *set.Spec.Replicas, got)
	}
	if all := strings.Join(objects, ""); !strings.Contains(all, "mode: enforce") || !strings.Contains(all, "security: require") {
		t.Error("the nodes lack authentication or TLS")
	}
}
