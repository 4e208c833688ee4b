package fjall

// Next returns the lowest sequence number above those of all writes in the snapshot.
func (s *Snapshot) Next() uint64 { return max(s.next, s.unflushed) }

// KeysSince calls visit with the key of each record from a sequence number on, until visit returns false. The keys
// come in any order, and may repeat. It reads no table that is older.
func (s *Snapshot) KeysSince(since uint64, visit func(key []byte) bool) error {
	var sources []source
	for _, t := range s.tables {
		if t.highest >= since {
			sources = append(sources, t.from(nil))
		}
	}
	for _, j := range s.journals {
		for _, r := range j.runs {
			sources = append(sources, r.from(nil, j.file, s.unflushed))
		}
	}
	for len(sources) > 0 {
		switch r, more, err := sources[0].next(); {
		case err != nil:
			return err
		case !more:
			sources = sources[1:]
		case r.Sequence >= since && !visit(r.Key):
			return nil
		}
	}
	return nil
}
