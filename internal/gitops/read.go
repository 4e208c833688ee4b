package gitops

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

// Group and version of the resources.
const (
	Group   = "pm.oaas.io"
	Version = "v1alpha1"
)

// The kinds of resources.
const (
	kindPackage    = "OPackage"
	kindDeployment = "OClassDeployment"
	kindCluster    = "OCluster"
)

var kinds = []string{kindPackage, kindDeployment, kindCluster}

// resourceOf returns the name of a kind in the API server's paths.
func resourceOf(kind string) schema.GroupVersionResource {
	return schema.GroupVersionResource{Group: Group, Version: Version, Resource: strings.ToLower(kind) + "s"}
}

// ParseSpec parses a resource's spec into documents (packages, deployments and clusters). It follows the rules for YAML
// files, so a number is accepted where a string is expected. It also accepts values that no cluster can run. Such
// values are allowed if they are already stored, which only the server knows.
func ParseSpec(kind string, spec map[string]any) (manifest.Set, error) {
	set, _, err := parseSpec(kind, spec)
	return set, err
}

// parseSpec is like ParseSpec, but also returns the unknown fields that look like misspellings of known ones.
func parseSpec(kind string, spec map[string]any) (set manifest.Set, unknown []manifest.UnknownField, err error) {
	text, err := json.Marshal(spec)
	if err != nil {
		return set, nil, fmt.Errorf("read spec: %w", err)
	}
	var paths []string
	switch {
	case kind == kindDeployment:
		var d model.Deployment
		d, paths, err = model.DecodeDeployment(text, model.YAML)
		set.Deployments, unknown = []model.Deployment{d}, manifest.UnknownFieldsOf[model.Deployment](paths)
	case kind == kindCluster:
		var c model.Cluster
		c, paths, err = model.DecodeCluster(text, model.YAML)
		set.Clusters, unknown = []model.Cluster{c}, manifest.UnknownFieldsOf[model.Cluster](paths)
	case describesPackage(spec):
		var p model.Package
		p, paths, err = model.DecodePackage(text, model.YAML)
		set.Deployments, p.Deployments = p.Deployments, []model.Deployment{}
		set.Packages, unknown = []model.Package{p}, manifest.UnknownFieldsOf[model.Package](paths)
	default:
		var documents []model.Manifest
		documents, err = model.DecodeManifests(text, model.YAML)
		for _, m := range documents {
			set.Add(m)
			unknown = append(unknown, manifest.UnknownFields("", m)...)
		}
	}
	if err != nil && len(model.Unrunnable(err)) > 0 {
		err = nil
	}
	return set, slices.DeleteFunc(unknown, func(f manifest.UnknownField) bool { return f.Hint == "" }), err
}

// describesPackage reports whether the spec of an OPackage defines a package. It is false if the spec only has
// deployments, of a package that is described elsewhere.
func describesPackage(spec map[string]any) bool {
	if _, deploys := spec["deployments"]; !deploys {
		return true
	}
	return slices.ContainsFunc([]string{"classes", "functions", "version", "dependencies", "disabled"}, func(name string) bool { return spec[name] != nil })
}

// documentsOf returns the documents that a resource describes, as KIND/NAME, even if the resource
// is invalid.
func documentsOf(object *unstructured.Unstructured) []string {
	spec, _, err := unstructured.NestedMap(object.Object, "spec")
	if err != nil {
		return nil
	}
	var ids []string
	add := func(kind string, in any, member string) {
		of, _ := in.(map[string]any)
		if name := of[member]; name != nil && name != "" {
			ids = append(ids, fmt.Sprintf("%s/%v", kind, name))
		}
	}
	switch object.GetKind() {
	case kindCluster:
		add("cluster", spec, "name")
	case kindDeployment:
		add("deployment", spec, "key")
	case kindPackage:
		if describesPackage(spec) {
			add("package", spec, "name")
		}
		embedded, _ := spec["deployments"].([]any)
		for _, one := range embedded {
			add("deployment", one, "key")
		}
	}
	return ids
}

// shortened returns a warning if a package's version is an unquoted number, from which Kubernetes drops trailing zeros.
// Otherwise it returns "".
func shortened(kind string, spec map[string]any) string {
	if _, isText := spec["version"].(string); kind != kindPackage || isText || spec["version"] == nil {
		return ""
	}
	return fmt.Sprintf("version is the number %v to Kubernetes, which drops trailing zeros: put it in quotes", spec["version"])
}

// problemsOf formats all problems of a spec.
func problemsOf(err error) string {
	found, ok := errors.AsType[*model.Error](err)
	if ok && found.Reason == model.ReasonMistake {
		return refusalOf(found)
	}
	if !ok || len(found.Problems) == 0 {
		return err.Error()
	}
	texts := make([]string, len(found.Problems))
	for i, p := range found.Problems {
		texts[i] = strings.TrimPrefix(p.String(), model.DocumentPath(1)+": ")
	}
	return strings.Join(texts, "; ")
}
