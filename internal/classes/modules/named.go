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

// namingPrefixes are the keys whose documents can name a module. Revisions count because a rollback
// returns to them. Unit records hold no URL.
var namingPrefixes = []string{storage.PackagePrefix, storage.DeploymentPrefix, storage.RevisionPrefix, storage.ScriptPrefix}

// Searching the text finds a URL at any depth, and is much cheaper than decoding. Text inside a
// string never matches, because its quotes are escaped.
var (
	urlMember   = regexp.MustCompile(`"wasm_module_url"\s*:\s*("(?:[^"\\]|\\.)*")`)
	buildMember = regexp.MustCompile(`"module":"([0-9a-f]{64})"`)
)

// Names collects the modules that stored documents name. The zero value is ready for use.
type Names struct {
	named map[string]bool
	// current holds the URLs in packages and deployments, and good those in the last good revision of each
	// deployment.
	current map[string]bool
	good    map[string][]string
}

// Read collects the names in all documents of a store.
func Read(r storage.Reader) (names Names, _ error) {
	for _, prefix := range namingPrefixes {
		if err := storage.ScanPrefix(r, []byte(prefix), func(key, document []byte) (bool, error) {
			names.Add(key, document)
			return true, nil
		}); err != nil {
			return Names{}, err
		}
	}
	return names, nil
}

// Add takes in one pair of a store. The pairs must come in the order of their keys.
func (n *Names) Add(key, document []byte) {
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
		id, _ := IDIn(url)
		n.named[id] = true
		n.current[url] = n.current[url] || !has(storage.RevisionPrefix)
	}
	if has(storage.RevisionPrefix) && bytes.Contains(document, []byte(`"good_since":"`)) {
		n.good[string(key[:bytes.LastIndexByte(key, '/')])] = urls
	}
}

// All returns the sorted ids of all modules that are named.
func (n *Names) All() []string { return slices.Sorted(maps.Keys(n.named)) }

// Needed returns the sorted ids of the modules at the base URL that a package, a deployment or its last
// good revision names. Without one of them, a data grid may not start again.
func (n *Names) Needed(base string) []string {
	urls := slices.Concat(slices.Collect(maps.Values(n.good))...)
	for url, current := range n.current {
		if current {
			urls = append(urls, url)
		}
	}
	var ids []string
	for _, url := range urls {
		if id, own := IDAt(base, url); own {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// IDAt returns the id of a module whose URL is at a base URL.
func IDAt(base, url string) (id string, ok bool) {
	id, ok = IDIn(url)
	return id, ok && base != "" && strings.HasPrefix(url, strings.TrimRight(base, "/")+"/")
}

// URLsIn returns the module URLs in a JSON document that end in an id.
func URLsIn(document []byte) (urls []string) {
	if !bytes.Contains(document, []byte("wasm_module_url")) { // every node searches every write, and the regular expression is slow
		return nil
	}
	for _, match := range urlMember.FindAllSubmatch(document, -1) {
		var url string
		if json.Unmarshal(match[1], &url) != nil {
			continue
		}
		if _, ok := IDIn(url); ok {
			urls = append(urls, url)
		}
	}
	return urls
}
