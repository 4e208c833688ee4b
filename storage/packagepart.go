package storage

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// splitPackages serves all readers in the process.
var splitPackages = DocumentCache[splitPackage]{Decode: split}

// DecodePackageFor returns the package of a deployment, or the version that it pins, or nil if there is none. From a
// large package it decodes only the classes that the deployment names, the functions that its class binds, and the
// functions that it names. The result belongs to the caller.
func DecodePackageFor(r Reader, d *model.Deployment) (*model.Package, error) {
	latest, err := r.Get(PackageKey(d.PackageName))
	if err != nil || latest == nil {
		return nil, err
	}
	if d.PackageVersion == "" || d.PackageVersion == model.Latest {
		return decodePartFor(d, d.PackageName, latest)
	}
	document, err := r.Get(VersionKey(d.PackageName, d.PackageVersion))
	if err != nil || document == nil {
		return nil, err
	}
	p, err := decodePartFor(d, VersionID(d.PackageName, d.PackageVersion), document)
	if err != nil {
		return nil, err
	}
	p.Project = ProjectOf(latest)
	if IsDisabled(latest) {
		p.Disabled = new(true)
	}
	return p, nil
}

// decodePartFor decodes the part of a package that concerns a deployment. name identifies the document in the cache.
func decodePartFor(d *model.Deployment, name string, document []byte) (*model.Package, error) {
	if len(document) > smallDocument {
		whole, err := splitPackages.Of(name, document)
		if err != nil {
			return nil, fmt.Errorf("read package %q: %w", d.PackageName, err)
		}
		document = whole.partFor(d)
	}
	p, err := model.ParsePackage(document)
	if err != nil {
		return nil, fmt.Errorf("read package %q: %w", d.PackageName, err)
	}
	return &p, nil
}

// splitPackage is a stored package in pieces of JSON, so that readers share nothing that they decode.
type splitPackage struct {
	// head is the document without classes, functions and the closing brace.
	head               []byte
	classes, functions map[string]piece
}

// piece is a class or a function.
type piece struct {
	text     []byte
	key      string
	bindings []boundKey
}

type boundKey struct {
	FunctionKey string `json:"function_key"`
}

// UnmarshalJSON keeps the text, and reads the keys in it.
func (p *piece) UnmarshalJSON(text []byte) error {
	var keys struct {
		Key      string     `json:"key"`
		Bindings []boundKey `json:"function_bindings"`
	}
	err := json.Unmarshal(text, &keys)
	*p = piece{slices.Clone(text), keys.Key, keys.Bindings}
	return err
}

func split(document []byte) (splitPackage, error) {
	var members struct {
		Classes   []piece                   `json:"classes"`
		Functions []piece                   `json:"functions"`
		Others    map[string]jsontext.Value `json:",embed"`
	}
	if err := json.Unmarshal(document, &members); err != nil {
		return splitPackage{}, err
	}
	head, err := json.Marshal(members.Others, json.Deterministic(true))
	if err != nil {
		return splitPackage{}, err
	}
	return splitPackage{head[:len(head)-1], byKey(members.Classes), byKey(members.Functions)}, nil
}

func byKey(pieces []piece) map[string]piece {
	found := make(map[string]piece, len(pieces))
	for _, p := range pieces {
		found[p.key] = p
	}
	return found
}

// partFor returns a document with the pieces that concern a deployment.
func (s splitPackage) partFor(d *model.Deployment) []byte {
	classes := []string{d.ClassKey}
	if d.Placement != nil {
		for _, term := range slices.Concat(d.Placement.Affinity, d.Placement.AntiAffinity) {
			classes = append(classes, term.Class)
		}
	}
	var functions []string
	for _, binding := range s.classes[d.ClassKey].bindings {
		functions = append(functions, binding.FunctionKey)
	}
	if pinned := d.PinnedClass(); pinned != nil {
		for _, binding := range pinned.FunctionBindings {
			functions = append(functions, binding.FunctionKey)
		}
	}
	for i := range d.Functions {
		functions = append(functions, d.Functions[i].FunctionKey)
	}
	for _, override := range d.EnvOverrides {
		for i := range override.Functions {
			functions = append(functions, override.Functions[i].FunctionKey)
		}
	}
	part := appendPieces(slices.Concat(s.head, []byte(`,"classes":[`)), s.classes, classes)
	part = appendPieces(append(part, `],"functions":[`...), s.functions, functions)
	return append(part, "]}"...)
}

// appendPieces appends those of the keys' pieces that exist, each once, with commas between them.
func appendPieces(dst []byte, pieces map[string]piece, keys []string) []byte {
	slices.Sort(keys)
	separator := ""
	for _, key := range slices.Compact(keys) {
		if p, exists := pieces[key]; exists {
			dst = append(append(dst, separator...), p.text...)
			separator = ","
		}
	}
	return dst
}
