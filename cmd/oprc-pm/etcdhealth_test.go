//go:build !quick

package main

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/oprc/oprc-pm/internal/dev/testetcd"
	"github.com/oprc/oprc-pm/storage/etcd"
)

// schema is as much of a description in openapi.yaml as is checked here.
type schema struct {
	Type       string            `yaml:"type"`
	Ref        string            `yaml:"$ref"`
	Required   []string          `yaml:"required"`
	Properties map[string]schema `yaml:"properties"`
	Items      *schema           `yaml:"items"`
}

// TestEtcdDetailsAreDescribed compares storage.details of /health with its description:
// the types by their fields, and what a node answers.
func TestEtcdDetailsAreDescribed(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../httpapi/openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var doc struct {
		Components struct {
			Schemas map[string]schema `yaml:"schemas"`
		} `yaml:"components"`
	}
	if err := yaml.Unmarshal(text, &doc); err != nil {
		t.Fatal(err)
	}
	schemas := doc.Components.Schemas
	if got := schemas["Health"].Properties["storage"].Properties["details"].Ref; got != "#/components/schemas/EtcdDetails" {
		t.Errorf("storage.details is described by %q", got)
	}
	compareSchema(t, schemas, "EtcdDetails", schemas["EtcdDetails"], reflect.TypeFor[etcd.Details]())

	servers := testetcd.Start(t, 1)
	dir := t.TempDir()
	inBackground(t, []string{"STORAGE_TYPE=etcd", "ETCD_ENDPOINTS=" + servers.Endpoints()[0]}, serverArgs(dir)...)
	client := &http.Client{Timeout: patience, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Get("http://" + awaitReadyFile(t, filepath.Join(dir, "ready.json")).HTTPAddr + "/health")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }()
	var health struct {
		Storage struct {
			Details map[string]any `json:"details"`
		} `json:"storage"`
	}
	if err := json.NewDecoder(response.Body).Decode(&health); err != nil {
		t.Fatal(err)
	}
	for name := range health.Storage.Details {
		if _, described := schemas["EtcdDetails"].Properties[name]; !described {
			t.Errorf("a node answers %s, which is not described", name)
		}
	}
	for _, name := range schemas["EtcdDetails"].Required {
		if _, answered := health.Storage.Details[name]; !answered {
			t.Errorf("a node does not answer %s", name)
		}
	}
}

// compareSchema checks that a description has the members of a type, and which of them
// are always there.
func compareSchema(t *testing.T, schemas map[string]schema, at string, s schema, typ reflect.Type) {
	t.Helper()
	if name, ok := strings.CutPrefix(s.Ref, "#/components/schemas/"); ok {
		s = schemas[name]
	}
	if typ.Kind() == reflect.Slice {
		if s.Type != "array" || s.Items == nil {
			t.Errorf("%s is described as %q, want a list", at, s.Type)
			return
		}
		compareSchema(t, schemas, at+"[]", *s.Items, typ.Elem())
		return
	}
	if typ.Kind() != reflect.Struct {
		want := map[reflect.Kind]string{
			reflect.String: "string", reflect.Bool: "boolean", reflect.Int64: "integer", reflect.Uint64: "integer",
		}[typ.Kind()]
		if s.Type != want {
			t.Errorf("%s is described as %q, want %q", at, s.Type, want)
		}
		return
	}
	if s.Type != "object" || len(s.Properties) != typ.NumField() {
		t.Errorf("%s is described as %q with %d members, want %d", at, s.Type, len(s.Properties), typ.NumField())
	}
	for field := range typ.Fields() {
		name, options, _ := strings.Cut(field.Tag.Get("json"), ",")
		member, described := s.Properties[name]
		if !described {
			t.Errorf("%s.%s is not described", at, name)
			continue
		}
		if always := options != "omitempty"; always != slices.Contains(s.Required, name) {
			t.Errorf("%s.%s: is always there: %v, and described otherwise", at, name, always)
		}
		compareSchema(t, schemas, at+"."+name, member, field.Type)
	}
}
