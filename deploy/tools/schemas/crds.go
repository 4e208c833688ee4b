package main

import (
	"fmt"
	"path/filepath"
	"reflect"
	"strings"

	apiextensions "k8s.io/apiextensions-api/pkg/apis/apiextensions/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/oprc/oprc-pm/internal/gitops"
	"github.com/oprc/oprc-pm/model"
)

const (
	group   = "pm.oaas.io"
	version = "v1alpha1"
)

// A resource describes a kind of control plane document as a Kubernetes kind.
type resource struct {
	kind string
	spec reflect.Type
	// name is the immutable field that identifies the document.
	name string
	// also lists fields that are required here, but that the document's context supplies elsewhere.
	also    []string
	columns []apiextensions.CustomResourceColumnDefinition
}

func column(name, kind, path string) apiextensions.CustomResourceColumnDefinition {
	return apiextensions.CustomResourceColumnDefinition{Name: name, Type: kind, JSONPath: path}
}

var resources = []resource{
	{kind: "OPackage", spec: reflect.TypeFor[model.Package](), name: "name", columns: []apiextensions.CustomResourceColumnDefinition{
		column("Package", "string", ".spec.name"), column("Version", "string", ".spec.version"),
	}},
	{kind: "OClassDeployment", spec: reflect.TypeFor[model.Deployment](), name: "key", also: []string{"package_name"}, columns: []apiextensions.CustomResourceColumnDefinition{
		column("Class", "string", ".status.class"), column("Clusters", "string", ".status.clusters"), column("Revision", "integer", ".status.revision"),
	}},
	{kind: "OCluster", spec: reflect.TypeFor[model.Cluster](), name: "name", columns: []apiextensions.CustomResourceColumnDefinition{
		column("Cluster", "string", ".spec.name"),
	}},
}

func (r resource) plural() string { return strings.ToLower(r.kind) + "s" }

// file returns the path of the definition, relative to the top of the repository.
func (r resource) file() string {
	return filepath.Join("deploy/crds/templates", r.plural()+".yaml")
}

// definitions generates the CRDs, by the names of their files. documents are in the order of resources.
func definitions(top string, src *source, documents []*field) (map[string]string, error) {
	states, err := readSource(filepath.Join(top, "internal/gitops"))
	if err != nil {
		return nil, err
	}
	status, err := states.schemaOf(reflect.TypeFor[gitops.Status]())
	if err != nil {
		return nil, err
	}
	status.Description = states.types["Status"]
	// Without this default, a waiting client would mistake a new resource for a reconciled one.
	start := encoded(map[string]int{"observedGeneration": -1})
	status.Default = &start
	conditions := status.Properties["conditions"]
	byType := "map"
	conditions.XListType, conditions.XListMapKeys = &byType, []string{"type"}
	status.Properties["conditions"] = conditions

	files := map[string]string{}
	for i, r := range resources {
		text, err := r.definition(src, documents[i], status)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", r.kind, err)
		}
		files[r.file()] = text
	}
	return files, nil
}

func (r resource) definition(src *source, document *field, status schema) (string, error) {
	spec, err := src.schemaOf(r.spec)
	if err != nil {
		return "", err
	}
	describeProperties(&spec, document)
	spec.Description = "The document, as the API takes it."
	spec.Required = append(spec.Required, r.also...)
	name := spec.Properties[r.name]
	name.XValidations = apiextensions.ValidationRules{{Rule: "self == oldSelf", Message: r.name + " stays: make another resource, and delete this one"}}
	spec.Properties[r.name] = name

	ready := `.status.conditions[?(@.type=="Ready")].`
	columns := append(r.columns, column("Ready", "string", ready+"status"), column("Reason", "string", ready+"reason"), column("Age", "date", ".metadata.creationTimestamp"))
	definition := apiextensions.CustomResourceDefinition{
		TypeMeta: meta.TypeMeta{APIVersion: "apiextensions.k8s.io/v1", Kind: "CustomResourceDefinition"},
		ObjectMeta: meta.ObjectMeta{
			Name: r.plural() + "." + group,
			// Deleting the definition would delete all resources, and the desired state that they
			// hold.
			Annotations: map[string]string{"helm.sh/resource-policy": "keep"},
		},
		Spec: apiextensions.CustomResourceDefinitionSpec{
			Group: group, Scope: apiextensions.NamespaceScoped,
			Names: apiextensions.CustomResourceDefinitionNames{Kind: r.kind, ListKind: r.kind + "List", Plural: r.plural(), Singular: strings.ToLower(r.kind), Categories: []string{"oaas"}},
			Versions: []apiextensions.CustomResourceDefinitionVersion{{
				Name: version, Served: true, Storage: true, AdditionalPrinterColumns: columns,
				Subresources: &apiextensions.CustomResourceSubresources{Status: &apiextensions.CustomResourceSubresourceStatus{}},
				Schema: &apiextensions.CustomResourceValidation{OpenAPIV3Schema: &schema{
					Type: "object", Required: []string{"spec"},
					Description: fmt.Sprintf("%s is a %s of the control plane, kept as written here by oprc-pm gitops.", r.kind, strings.ToLower(r.spec.Name())),
					Properties: map[string]schema{
						"apiVersion": {Type: "string"}, "kind": {Type: "string"}, "metadata": {Type: "object"},
						"spec": spec, "status": status,
					},
				}},
			}},
		},
	}
	text, err := yaml.Marshal(definition)
	if err != nil {
		return "", err
	}
	// Drop the status, which the API server writes.
	plain, _, _ := strings.Cut(string(text), "\nstatus:\n")
	if strings.Contains(plain, "{{") {
		return "", fmt.Errorf("a description holds {{, which Helm would take for its own")
	}
	return "# Generated from package model and httpapi/openapi.yaml by make crds.\n" + strings.TrimSuffix(plain, "\n") + "\n", nil
}

// describeProperties gives the properties of a schema the descriptions of a field's fields.
func describeProperties(s *schema, f *field) {
	switch {
	case s.Items != nil:
		describeProperties(s.Items.Schema, f)
	case s.AdditionalProperties != nil:
		describeProperties(s.AdditionalProperties.Schema, f)
	default:
		for _, child := range f.fields {
			property := s.Properties[child.name]
			property.Description = child.text()
			if property.XPreserveUnknownFields != nil {
				// Kubernetes calls these objects, for want of a better word.
				property.Description += " Write a string or a number."
			}
			describeProperties(&property, child)
			s.Properties[child.name] = property
		}
	}
}
