package modules

import (
	"bytes"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/storage"
)

// namingPrefixes are the key prefixes of the documents that can refer to a module. Revisions are included because a
// rollback returns to them. Unit records hold no module URL.
var namingPrefixes = []string{storage.PackagePrefix, storage.VersionPrefix, storage.DeploymentPrefix, storage.RevisionPrefix, storage.ScriptPrefix}

// These patterns find references to modules in the JSON text of a document. That works at any depth, and is much
// cheaper than decoding. Text inside a JSON string never matches, because its quotes are escaped.
var (
	urlMember   = regexp.MustCompile(`"wasm_module_url"\s*:\s*("(?:[^"\\]|\\.)*")`)
	buildMember = regexp.MustCompile(`"module":"([0-9a-f]{64})"`)
)

// References collects the modules that stored documents refer to. The zero value is ready for use.
type References struct {
	named map[string]bool
	// current is true for the module URLs that occur in packages and deployments. good holds, for each deployment, the
	// module URLs in its last good revision, which is the newest revision that has run in all its clusters.
	current map[string]bool
	good    map[string][]string
}

// ReadReferences collects the references to modules in all documents of a store.
func ReadReferences(r storage.Reader) (names References, _ error) {
	for _, prefix := range namingPrefixes {
		if err := storage.ScanPrefix(r, []byte(prefix), func(key, document []byte) (bool, error) {
			names.Add(key, document)
			return true, nil
		}); err != nil {
			return References{}, err
		}
	}
	return names, nil
}

// Add collects the references in one stored document. Documents must be added in the order of their keys.
func (n *References) Add(key, document []byte) {
	if n.named == nil {
		n.named, n.current, n.good = map[string]bool{}, map[string]bool{}, map[string][]string{}
	}
	has := func(prefix string) bool { return bytes.HasPrefix(key, []byte(prefix)) }
	if has(storage.ScriptPrefix) {
		for _, match := range buildMember.FindAllSubmatch(document, -1) {
			n.named[string(match[1])] = true
		}
		return
	}
	if !slices.ContainsFunc(namingPrefixes, has) {
		return
	}
	urls := URLsIn(document)
	for _, url := range urls {
		id, _ := IDFromURL(url)
		n.named[id] = true
		n.current[url] = n.current[url] || has(storage.PackagePrefix) || has(storage.DeploymentPrefix)
	}
	if has(storage.RevisionPrefix) && bytes.Contains(document, []byte(`"good_since":"`)) {
		n.good[string(key[:bytes.LastIndexByte(key, '/')])] = urls
	}
}

// All returns the sorted ids of all referenced modules.
func (n *References) All() []string { return slices.Sorted(maps.Keys(n.named)) }

// Needed returns the sorted ids of the modules that a package, a deployment or a deployment's last good revision refers
// to. Only URLs that begin with base, the URL under which this control plane serves modules, count. If one of these
// modules is missing, a data grid may be unable to restart.
func (n *References) Needed(base string) []string {
	urls := slices.Concat(slices.Collect(maps.Values(n.good))...)
	for url, current := range n.current {
		if current {
			urls = append(urls, url)
		}
	}
	var ids []string
	for _, url := range urls {
		if id, own := IDUnderBaseURL(base, url); own {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// IDUnderBaseURL returns the module id at the end of url. ok is true only if url ends in a module id and begins with
// base.
func IDUnderBaseURL(base, url string) (id string, ok bool) {
	id, ok = IDFromURL(url)
	return id, ok && base != "" && strings.HasPrefix(url, strings.TrimRight(base, "/")+"/")
}

// URLsIn returns the values of wasm_module_url in a JSON document. It skips URLs that do not end in a module id.
func URLsIn(document []byte) (urls []string) {
	if !bytes.Contains(document, []byte("wasm_module_url")) { // every node searches every write, and the regular expression is slow
		return nil
	}
	for _, match := range urlMember.FindAllSubmatch(document, -1) {
		var url string
		if json.Unmarshal(match[1], &url) != nil {
			continue
		}
		if _, ok := IDFromURL(url); ok {
			urls = append(urls, url)
		}
	}
	return urls
}
