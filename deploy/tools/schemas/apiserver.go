package main

import (
	"context"
	"fmt"

	v1 "k8s.io/apiextensions-api/pkg/apis/apiextensions/v1"
	apiextensions "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	conversion "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/validation"
	structural "k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/defaulting"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/pruning"
	objects "k8s.io/apiextensions-apiserver/pkg/apiserver/validation"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
	"sigs.k8s.io/yaml"
)

// This file reproduces how an API server handles definitions and resources, using the API server's
// own libraries.

// read parses a definition as an API server does when the definition is applied.
func read(text []byte) (*apiextensions.CustomResourceDefinition, error) {
	var written v1.CustomResourceDefinition
	if err := yaml.UnmarshalStrict(text, &written); err != nil {
		return nil, err
	}
	v1.SetDefaults_CustomResourceDefinition(&written)
	v1.SetDefaults_CustomResourceDefinitionSpec(&written.Spec)
	var definition apiextensions.CustomResourceDefinition
	if err := conversion.Convert_v1_CustomResourceDefinition_To_apiextensions_CustomResourceDefinition(&written, &definition, nil); err != nil {
		return nil, err
	}
	definition.Status.StoredVersions = []string{version}
	return &definition, nil
}

// validate returns why an API server would refuse a definition.
func validate(text []byte) error {
	definition, err := read(text)
	if err != nil {
		return err
	}
	return validation.ValidateCustomResourceDefinition(context.Background(), definition).ToAggregate()
}

// A server validates the resources of one kind.
type server struct {
	schema *structural.Structural
	values objects.SchemaValidator
	rules  *cel.Validator
}

func newServer(text []byte) (*server, error) {
	definition, err := read(text)
	if err != nil {
		return nil, err
	}
	schema := definition.Spec.Validation
	if schema == nil {
		schema = definition.Spec.Versions[0].Schema
	}
	s := &server{}
	if s.schema, err = structural.NewStructural(schema.OpenAPIV3Schema); err != nil {
		return nil, err
	}
	if s.values, _, err = objects.NewSchemaValidator(schema.OpenAPIV3Schema); err != nil {
		return nil, err
	}
	s.rules = cel.NewValidator(s.schema, true, celconfig.PerCallLimit)
	return s, nil
}

// take converts a resource to the form in which it would be stored, or returns why it is refused.
// Like kubectl, it refuses unknown fields. before is the stored resource, or nil.
func (s *server) take(resource, before map[string]any) error {
	unknown := pruning.PruneWithOptions(resource, s.schema, true, structural.UnknownFieldPathOptions{TrackUnknownFieldPaths: true})
	if len(unknown) > 0 {
		return fmt.Errorf("unknown fields: %q", unknown)
	}
	defaulting.PruneNonNullableNullsWithoutDefaults(resource, s.schema)
	defaulting.Default(resource, s.schema)
	found := objects.ValidateCustomResource(nil, resource, s.values)
	if len(found) == 0 {
		// A nil map in an interface is not nil.
		var old any
		if before != nil {
			old = before
		}
		found, _ = s.rules.Validate(context.Background(), nil, s.schema, resource, old, celconfig.RuntimeCELCostBudget)
	}
	return found.ToAggregate()
}
