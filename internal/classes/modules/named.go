package modules

import (
	"bytes"
	"encoding/json"
	"maps"
	"regexp"
	"slices"

	"github.com/oprc/oprc-pm/storage"
)

// namingPrefixes are the keys whose documents can name a module. Revisions count because a rollback
// returns to them. Unit records hold no URL.
var namingPrefixes = []string{storage.PackagePrefix, storage.DeploymentPrefix, storage.RevisionPrefix, storage.ScriptPrefix}

// Searching the text finds a URL at any depth, and is much cheaper than decoding. Text inside a
// string never matches, because its quotes are escaped.
var (
	urlMember   = regexp.MustCompile(`"wasm_module_url"\s*:\s*("(?:[^"\\]|\\.)*")`)
	buildMember = regexp.MustCompile(`"module":"([0-9a-f]{64})"`)
)

// Named returns the sorted ids of the modules that stored documents name.
func Named(r storage.Reader) ([]string, error) {
	named := map[string]bool{}
	for _, prefix := range namingPrefixes {
		if err := storage.ScanPrefix(r, []byte(prefix), func(key, document []byte) (bool, error) {
			for _, id := range NamedBy(key, document) {
				named[id] = true
			}
			return true, nil
		}); err != nil {
			return nil, err
		}
	}
	return slices.Sorted(maps.Keys(named)), nil
}

// NamedBy returns the ids of the modules that one pair of the store names. An id may repeat.
func NamedBy(key, document []byte) (ids []string) {
	if bytes.HasPrefix(key, []byte(storage.ScriptPrefix)) {
		for _, match := range buildMember.FindAllSubmatch(document, -1) {
			ids = append(ids, string(match[1]))
		}
		return ids
	}
	if !slices.ContainsFunc(namingPrefixes, func(prefix string) bool { return bytes.HasPrefix(key, []byte(prefix)) }) {
		return nil
	}
	return inURLs(document)
}

// inURLs returns the ids in the module URLs of a document.
func inURLs(document []byte) (ids []string) {
	for _, match := range urlMember.FindAllSubmatch(document, -1) {
		var url string
		if json.Unmarshal(match[1], &url) != nil {
			continue
		}
		if id, ok := IDIn(url); ok {
			ids = append(ids, id)
		}
	}
	return ids
}
