package gitops

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/oprc/oprc-pm/model"
)

func specOf(t *testing.T, text string) map[string]any {
	t.Helper()
	var spec map[string]any
	if err := json.Unmarshal([]byte(text), &spec); err != nil {
		t.Fatal(err)
	}
	return spec
}

// TestDocuments: what a resource describes is the same for its owner and for whoever reads it.
func TestDocuments(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name, kind, spec string
		want             []string
	}{
		{"package", kindPackage, `{"name": "p", "version": 1.5}`, []string{"package/p"}},
		{"name only", kindPackage, `{"name": "p"}`, []string{"package/p"}},
		{"with deployments", kindPackage, `{"name": "p", "classes": [{"key": "C"}], "deployments": [{"key": "a", "class_key": "C"}, {"key": "b", "class_key": "C"}]}`,
			[]string{"package/p", "deployment/a", "deployment/b"}},
		{"deployments only", kindPackage, `{"name": "p", "deployments": [{"key": "a", "class_key": "C"}]}`, []string{"deployment/a"}},
		{"deployment", kindDeployment, `{"key": "a", "package_name": "p", "class_key": "C", "functions": [{"function_key": "f", "config": {"PORT": 80, "ON": true}}]}`, []string{"deployment/a"}},
		{"cluster", kindCluster, `{"name": "c", "url": "http://crm:8088"}`, []string{"cluster/c"}},
	} {
		spec := specOf(t, test.spec)
		set, err := ParseSpec(test.kind, spec)
		if err != nil {
			t.Errorf("%s: %v", test.name, err)
		}
		var got []string
		set.Each(func(kind, name string) { got = append(got, kind+"/"+name) })
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: it describes %q, want %q", test.name, got, test.want)
		}
		if ids := documentsOf(&unstructured.Unstructured{Object: map[string]any{"kind": test.kind, "spec": spec}}); !slices.Equal(ids, test.want) {
			t.Errorf("%s: it has %q, want %q", test.name, ids, test.want)
		}
	}
}

// TestReadNumbers: numbers stand for text as in files, and all problems are named.
func TestReadNumbers(t *testing.T) {
	t.Parallel()
	set, err := ParseSpec(kindPackage, specOf(t, `{"name": "p", "version": 1.5, "functions": [{"key": "f", "config": {"PORT": 80}, "provision_config": {"cpu_limit": 2}}]}`))
	if err != nil {
		t.Fatal(err)
	}
	f := set.Packages[0].Functions[0]
	if *set.Packages[0].Version != "1.5" || f.Config["PORT"] != "80" || *f.ProvisionConfig.CPULimit != "2" {
		t.Errorf("got %+v", set.Packages[0])
	}
	_, err = ParseSpec(kindDeployment, specOf(t, `{"key": "a b", "package_name": "p", "class_key": "C", "replicas": {"min": 2, "max": 1}}`))
	if text := problemsOf(err); !strings.Contains(text, "key: may only hold") || !strings.Contains(text, "; replicas.max: is 1") {
		t.Errorf("got %s", text)
	}
}

func TestHowIsDeployment(t *testing.T) {
	t.Parallel()
	condition := func(kind, reason string) model.Condition {
		return model.Condition{Type: kind, Status: model.ConditionFalse, Reason: reason, Message: "why"}
	}
	deployment := func(change func(*model.Deployment)) *model.Deployment {
		d := &model.Deployment{Meta: model.Meta{Generation: 2}, Key: "a"}
		d.ObservedGeneration, d.Condition = 2, model.DeploymentRunning
		d.RolloutStatus = &model.RolloutStatus{Phase: model.RolloutComplete}
		change(d)
		return d
	}
	for want, change := range map[string]func(*model.Deployment){
		"True Running":      func(*model.Deployment) {},
		"False Progressing": func(d *model.Deployment) { d.ObservedGeneration = 1 },
		"False NoCluster": func(d *model.Deployment) {
			d.Conditions = []model.Condition{condition(model.ConditionReady, "NotPlanned"), condition(model.ConditionPlanned, "NoCluster")}
		},
		"False ObjectsAtStake": func(d *model.Deployment) {
			d.Conditions = []model.Condition{condition(model.ConditionProgressing, "ObjectsAtStake")}
		},
		"False " + reasonDeleting: func(d *model.Deployment) { d.DeletionRequestedAt = &d.RolloutStatus.Since },
	} {
		if got := deploymentReadiness(deployment(change)); string(got.status)+" "+got.reason != want {
			t.Errorf("got %+v, want %s", got, want)
		}
	}
	rolling := deployment(func(d *model.Deployment) { d.RolloutStatus.Phase = model.RolloutProgressing })
	if got := deploymentReadiness(rolling); got.reason != reasonProgressing {
		t.Errorf("while it is rolled out: %+v", got)
	}
}

// The operator reads the names of Secrets by the rules of the API.
func TestReadSecrets(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ kind, spec string }{
		{kindPackage, `{"name": "p", "functions": [{"key": "f", "secrets": ["NAME"]}]}`},
		{kindPackage, `{"name": "p", "deployments": [{"key": "a", "class_key": "C", "env_overrides": {"a": {"secrets": ["NAME"]}}}]}`},
		{kindDeployment, `{"key": "a", "package_name": "p", "class_key": "C", "functions": [{"function_key": "f", "pull_secrets": ["NAME"]}]}`},
	} {
		set, err := ParseSpec(test.kind, specOf(t, strings.ReplaceAll(test.spec, "NAME", "db")))
		if text, _ := json.Marshal([]any{set.Packages, set.Deployments}); err != nil || !strings.Contains(string(text), `secrets":["db"]`) {
			t.Errorf("%s: got %s, %v, want the Secret", test.spec, text, err)
		}
		for _, name := range []string{"", "..", "a/b", "DB", "d\u0431", "oaas.bank.db"} {
			if _, err := ParseSpec(test.kind, specOf(t, strings.ReplaceAll(test.spec, "NAME", name))); err == nil || !strings.Contains(err.Error(), "secrets[0]") {
				t.Errorf("%s with %q: got %v, want a refusal", test.spec, name, err)
			}
		}
	}
}
