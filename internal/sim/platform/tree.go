package platform

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
)

// tree is a Kubernetes object, or a part of one, as JSON. Lists that the API server merges by a key
// are stored as maps by that key.
type tree = map[string]any

// listKeys holds the merge key of each list that the API server merges by a key, by the list's field name.
var listKeys = map[string]string{
	"containers": "name", "initContainers": "name", "env": "name", "volumes": "name", "volumeMounts": "mountPath",
	"ownerReferences": "uid", "imagePullSecrets": "name",
}

// treeOf converts any value that encodes as a JSON object into a tree. It omits nulls.
func treeOf(value any) (tree, error) {
	encoded, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	var decoded tree
	if err := json.Unmarshal(encoded, &decoded); err != nil {
		return nil, err
	}
	return unlist("", decoded, false).(tree), nil
}

// unlist turns the lists that have a merge key into maps. If nulls is set, it keeps null values.
func unlist(field string, value any, nulls bool) any {
	switch v := value.(type) {
	case tree:
		out := make(tree, len(v))
		for name, item := range v {
			if item != nil || nulls {
				out[name] = unlist(name, item, nulls)
			}
		}
		return out
	case []any:
		out, key := make(tree, len(v)), listKeys[field]
		for _, item := range v {
			fields, _ := item.(tree)
			name, keyed := fields[key].(string)
			if !keyed {
				items := make([]any, len(v))
				for i := range v {
					items[i] = unlist("", v[i], nulls)
				}
				return items
			}
			out[name] = unlist("", item, nulls)
		}
		if key != "" {
			return out
		}
	}
	return value
}

// relist undoes unlist; the items are in the order of their keys.
func relist(field string, value any) any {
	switch v := value.(type) {
	case tree:
		if listKeys[field] != "" {
			items := make([]any, 0, len(v))
			for _, name := range slices.Sorted(maps.Keys(v)) {
				items = append(items, relist("", v[name]))
			}
			return items
		}
		out := make(tree, len(v))
		for name, item := range v {
			out[name] = relist(name, item)
		}
		return out
	case []any:
		items := make([]any, len(v))
		for i := range v {
			items[i] = relist("", v[i])
		}
		return items
	}
	return value
}

// decode reads a tree into a struct.
func decode(t any, into any) error {
	encoded, err := json.Marshal(relist("", t))
	if err != nil {
		return err
	}
	return json.Unmarshal(encoded, into)
}

// at returns the value at a path of keys in nested maps, or nil.
func at(t any, path ...string) any {
	for _, name := range path {
		fields, _ := t.(tree)
		t = fields[name]
	}
	return t
}

// text returns the string at a path of keys in nested maps, or "".
func text(t any, path ...string) string {
	value, _ := at(t, path...).(string)
	return value
}

func clone(value any) any {
	switch v := value.(type) {
	case tree:
		out := make(tree, len(v))
		for name, item := range v {
			out[name] = clone(item)
		}
		return out
	case []any:
		out := make([]any, len(v))
		for i := range v {
			out[i] = clone(v[i])
		}
		return out
	}
	return value
}

// reuse saves memory by replacing each part of fresh with the corresponding part of stored, if the two are equal. It
// reports whether the whole trees are equal.
func reuse(fresh, stored tree) (isEqual bool) {
	isEqual = len(fresh) == len(stored)
	for name, value := range fresh {
		kept, has := stored[name]
		below, isTree := value.(tree)
		keptBelow, keptIsTree := kept.(tree)
		if isTree && keptIsTree {
			has = reuse(below, keptBelow)
		} else {
			has = has && reflect.DeepEqual(value, kept)
		}
		if has {
			fresh[name] = kept
		}
		isEqual = isEqual && has
	}
	return isEqual
}

// mergePatch applies an RFC 7386 merge patch: null removes a field, and lists are replaced.
func mergePatch(target, patch tree) { merge(target, patch, false) }

// merge merges patch into target. If items is set, lists that have a merge key are merged by it.
func merge(target, patch tree, items bool) {
	for name, change := range patch {
		fields, isTree := change.(tree)
		isTree = isTree && (items || listKeys[name] == "")
		switch {
		case change == nil:
			delete(target, name)
		case isTree:
			below, ok := target[name].(tree)
			if !ok {
				below = tree{}
				target[name] = below
			}
			merge(below, fields, items)
		default:
			target[name] = clone(change)
		}
	}
}

// owners holds the fields that each field manager has set with a server-side apply.
type owners map[string]tree

// apply is a server-side apply of config to target: manager then owns exactly the fields of config. Fields that it
// applied before and now omits are removed, unless another manager also applies them.
func (o owners) apply(target tree, manager string, config tree, force bool) error {
	for other, theirs := range o {
		if other == manager {
			continue
		}
		if path := differs(theirs, config, ""); path != "" && !force {
			return &Refusal{http.StatusConflict, FieldManagerConflict, fmt.Sprintf("Apply failed with 1 conflict: conflict with %q: %s", other, path)}
		}
		yield(theirs, config)
	}
	before := o[manager]
	o[manager] = clone(config).(tree)
	o.drop(target, before, config, manager, nil)
	merge(target, config, true)
	return nil
}

// drop removes from target the fields that manager applied earlier (before) and no longer applies (config). It keeps
// those that another manager also applies.
func (o owners) drop(target, before, config tree, manager string, path []string) {
	for name, had := range before {
		here := append(slices.Clone(path), name)
		wanted, stays := config[name]
		below, isTree := had.(tree)
		if isTree {
			fields, _ := target[name].(tree)
			next, _ := wanted.(tree)
			if fields == nil {
				continue
			}
			o.drop(fields, below, next, manager, here)
			if len(fields) == 0 && !stays {
				delete(target, name)
			}
			continue
		}
		if !stays && !o.others(manager, here) {
			delete(target, name)
		}
	}
}

func (o owners) others(manager string, path []string) bool {
	for other, theirs := range o {
		if other != manager && at(theirs, path...) != nil {
			return true
		}
	}
	return false
}

// differs returns the path of a field that a and b both have, but with different values, or "" if there is none.
func differs(a, b tree, path string) string {
	for _, name := range slices.Sorted(maps.Keys(b)) {
		theirs, both := a[name]
		if !both {
			continue
		}
		here := path + "." + name
		x, isTree := theirs.(tree)
		y, alike := b[name].(tree)
		if isTree && alike {
			if found := differs(x, y, here); found != "" {
				return found
			}
		} else if !reflect.DeepEqual(theirs, b[name]) {
			return here
		}
	}
	return ""
}

// yield makes another field manager give up the fields that config sets to different values. theirs holds that
// manager's fields.
func yield(theirs, config tree) {
	for name, value := range config {
		x, isTree := theirs[name].(tree)
		y, alike := value.(tree)
		if isTree && alike {
			yield(x, y)
		} else if _, both := theirs[name]; both && !reflect.DeepEqual(theirs[name], value) {
			delete(theirs, name)
		}
	}
}

// mustTree is treeOf for values that the simulator creates itself.
func mustTree(value any) tree {
	t, err := treeOf(value)
	if err != nil {
		panic(fmt.Sprintf("platform: %T is no tree: %v", value, err))
	}
	return t
}
