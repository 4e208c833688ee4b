package platform

import "slices"

// The simulator runs no module, so a test makes a module's calls to its host. They take any id as it is, have no limit
// of size, and ignore that an id was deleted.

// ModuleSet writes an entry as a module does.
func (h Shard) ModuleSet(id, key string, data []byte) error {
	at := address{h.partition, id}
	return h.do(func(s *share) error {
		return h.platform.write(s, at, s.objects[at].with(Entry{Key: key, Data: slices.Clone(data)}))
	})
}

// ModuleGet reads an entry as a module does. It returns nil for a missing one.
func (h Shard) ModuleGet(id, key string) (data []byte, _ error) {
	err := h.do(func(s *share) error {
		entry, _ := s.objects[address{h.partition, id}].Entry(key)
		data = slices.Clone(entry.Data)
		return nil
	})
	return data, err
}
