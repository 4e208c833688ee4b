package platform

// index adds an item to a group under its name.
func index[T any](groups map[string]map[string]T, group, name string, item T) {
	if groups[group] == nil {
		groups[group] = map[string]T{}
	}
	groups[group][name] = item
}

// unindex removes an item from a group.
func unindex[T any](groups map[string]map[string]T, group, name string) {
	delete(groups[group], name)
	if len(groups[group]) == 0 {
		delete(groups, group)
	}
}
