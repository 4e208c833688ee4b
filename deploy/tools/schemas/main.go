// Command schemas generates everything that describes the fields of users' files: the CRDs, the JSON
// Schema for editors and oprc-pm explain, and the reference page. The fields and their types come
// from package model, and their descriptions from httpapi/openapi.yaml. From that file it also generates
// the reference of the REST API.
package main

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
)

func main() {
	check := flag.Bool("check", false, "write nothing; fail if a generated file is stale, or Kubernetes would refuse it")
	flag.Parse()
	if flag.NArg() != 1 {
		fmt.Fprintln(os.Stderr, "use: schemas [-check] TOP, the top of the repository")
		os.Exit(2)
	}
	if err := run(flag.Arg(0), *check); err != nil {
		fmt.Fprintln(os.Stderr, "schemas:", err)
		os.Exit(1)
	}
}

func run(top string, check bool) error {
	api, err := os.ReadFile(filepath.Join(top, apiFile))
	if err != nil {
		return err
	}
	files, err := generate(top, api)
	if err != nil {
		return err
	}
	if check {
		return compare(top, files)
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if err := os.WriteFile(filepath.Join(top, name), []byte(files[name]), 0o644); err != nil {
			return err
		}
		fmt.Println(name)
	}
	return nil
}

// generate returns the generated files, by their paths from the top. api is the text of openapi.yaml.
func generate(top string, api []byte) (map[string]string, error) {
	src, err := readSource(filepath.Join(top, "model"))
	if err != nil {
		return nil, err
	}
	documents, err := describeDocuments(src, api)
	if err != nil {
		return nil, err
	}
	files, err := definitions(top, src, documents)
	if err != nil {
		return nil, err
	}
	for name, text := range files {
		if err := validate([]byte(text)); err != nil {
			return nil, fmt.Errorf("refused by Kubernetes: %s: %w", name, err)
		}
	}
	files[pageFile] = page(documents)
	if files[operationsFile], err = operationsPage(api); err != nil {
		return nil, err
	}
	files[schemaFile], err = jsonSchema(documents)
	return files, err
}

// compare returns an error for each file that differs from what is generated.
func compare(top string, files map[string]string) (stale error) {
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if there, err := os.ReadFile(filepath.Join(top, name)); err != nil || string(there) != files[name] {
			stale = errors.Join(stale, err, fmt.Errorf("%s is stale: run make generate", name))
		}
	}
	return stale
}
