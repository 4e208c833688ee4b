package main

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v3"

	"github.com/oprc/oprc-pm/model"
)

func readTop(t *testing.T, name string) []byte {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(top, name))
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// Fault: a field has no description or no x-change, or a description changed and nothing was generated.
// Expected: the check fails, and names the field or every stale file.
func TestCheckFindsWhatIsMissingOrStale(t *testing.T) {
	t.Parallel()
	api := readTop(t, apiFile)
	for name, test := range map[string]struct {
		old, new string
		want     []string
	}{
		"undescribed": {"\n        need_http2:", "\n        other:", []string{"package.functions.provision_config.need_http2 has no description"}},
		"unknown":     {"x-change: functions", "x-change: something", []string{"has no valid x-change"}},
		"stale":       {"Has no effect.", "Has none.", []string{pageFile + " is stale", schemaFile + " is stale", "opackages.yaml is stale"}},
	} {
		files, err := generate(top, bytes.ReplaceAll(api, []byte(test.old), []byte(test.new)))
		if err == nil {
			err = compare(top, files)
		}
		for _, want := range test.want {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want %q", name, err, want)
			}
		}
	}
}

// schemaCheck returns a function that validates each document of a file, with another author's validator.
func schemaCheck(t *testing.T) func(file []byte) error {
	t.Helper()
	schema, err := jsonschema.NewCompiler().Compile(filepath.Join(top, schemaFile))
	if err != nil {
		t.Fatal(err)
	}
	return func(file []byte) error {
		for documents := yaml.NewDecoder(bytes.NewReader(file)); ; {
			var root yaml.Node
			if err := documents.Decode(&root); errors.Is(err, io.EOF) {
				return nil
			} else if err != nil {
				return err
			}
			var document any
			if err := asEditorsRead(&root).Decode(&document); err != nil {
				return err
			}
			if err := schema.Validate(document); err != nil {
				return err
			}
		}
	}
}

// asEditorsRead makes strings of timestamps and of keys, as the YAML language server does.
func asEditorsRead(n *yaml.Node) *yaml.Node {
	for i, child := range n.Content {
		if child.Tag == "!!timestamp" || n.Kind == yaml.MappingNode && i%2 == 0 && child.Tag != "!!merge" {
			child.Tag = "!!str"
		}
		asEditorsRead(child)
	}
	return n
}

// strictlyValid reports whether apply --strict can read a file.
func strictlyValid(file []byte) bool {
	documents, err := model.DecodeManifests(file, model.YAML)
	return err == nil && len(documents) > 0 && !slices.ContainsFunc(documents, func(m model.Manifest) bool { return len(m.Unknown) > 0 })
}

// usersFiles returns the files of the repository, and the YAML blocks of its pages, that apply --strict
// can read.
func usersFiles(t *testing.T) map[string][]byte {
	t.Helper()
	files, block := map[string][]byte{}, regexp.MustCompile("(?s)```yaml\n(.*?)```")
	err := fs.WalkDir(os.DirFS(top), ".", func(name string, entry fs.DirEntry, err error) error {
		switch extension := path.Ext(name); {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains([]string{".git", ".cache", "node_modules", "bin", "data"}, entry.Name()):
			return fs.SkipDir
		case extension == ".md":
			for i, m := range block.FindAllSubmatch(readTop(t, name), -1) {
				files[name+strings.Repeat("'", i)] = m[1]
			}
		case extension == ".yml", extension == ".yaml", extension == ".json":
			files[name] = readTop(t, name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for name, file := range files {
		if !strictlyValid(file) {
			delete(files, name)
		}
	}
	return files
}

func TestSchemaAcceptsWhatApplyAccepts(t *testing.T) {
	t.Parallel()
	check, files := schemaCheck(t), usersFiles(t)
	files["lenient"] = []byte(`{name: 7, version: 1.10, disabled: "False", functions: [{key: f, config: {A: true}, provision_config: {port: "80", cpu_limit: 1}}]}
---
[{name: a, url: "http://a", protocol: GRPC}, {deployments: [{key: d, package_name: p, class_key: C, target_clusters: [a], rollout: {wave: 2}}]}]`)
	for name, file := range files {
		if err := check(file); err != nil || !strictlyValid(file) {
			t.Errorf("%s: %v", name, err)
		}
	}
	examples, err := fs.Glob(os.DirFS(top), "deploy/examples/*.yml")
	if err != nil || len(examples) == 0 {
		t.Fatal("there are no examples", err)
	}
	for _, name := range examples {
		if !bytes.HasPrefix(files[name], []byte("# yaml-language-server: $schema=http://127.0.0.1:8080/schema.json\n")) {
			t.Errorf("%s is refused, or does not name the schema in its first line", name)
		}
	}
	t.Logf("%d files", len(files))
}

// Fault: one key of an example is misspelt; each key is, in turn.
// Expected: the schema refuses the file exactly if apply --strict does. Both accept any name of a variable.
func TestSchemaRefusesAMisspeltField(t *testing.T) {
	t.Parallel()
	check, refused := schemaCheck(t), 0
	for _, name := range []string{"deploy/examples/shop.yml", "deploy/examples/dependencies.yml"} {
		file := readTop(t, name)
		for _, at := range regexp.MustCompile(`(?m)^[ -]*\w+:`).FindAllIndex(file, -1) {
			misspelt := slices.Concat(file[:at[1]-1], []byte("x"), file[at[1]-1:])
			err := check(misspelt)
			if (err == nil) != strictlyValid(misspelt) {
				t.Errorf("%s, %sx: the schema says %v, and apply the opposite", name, file[at[0]:at[1]-1], err)
			}
			if err != nil {
				refused++
			}
		}
	}
	if refused == 0 {
		t.Error("nothing was refused")
	}
}
