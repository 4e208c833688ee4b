package platform

import "slices"

// The simulator runs no WebAssembly modules. With the methods in this file, a test makes the host calls that a module
// would make. Unlike the data grid's API, these calls don't normalise ids, have no size limit, and ignore that an id
// was deleted.

// ModuleSet writes an entry as a module does.
func (h Shard) ModuleSet(id, key string, data []byte) error {
	at := address{h.partition, id}
	return h.do(func(s *gridCollection) error {
		return h.platform.write(s, at, s.objects[at].with(Entry{Key: key, Data: slices.Clone(data)}))
	})
}

// ModuleGet reads an entry as a module does. It returns nil for a missing one.
func (h Shard) ModuleGet(id, key string) (data []byte, _ error) {
	err := h.do(func(s *gridCollection) error {
		entry, _ := s.objects[address{h.partition, id}].Entry(key)
		data = slices.Clone(entry.Data)
		return nil
	})
	return data, err
}
