package storage

import (
	"encoding/json"
	"fmt"
	"strconv"
)

// readRecord parses the value at key. found is false if there is none, or if it cannot be parsed.
func readRecord[T any](r Reader, key []byte, parse func(value []byte) (T, error)) (record T, found bool, err error) {
	value, err := r.Get(key)
	if err != nil || value == nil {
		return record, false, err
	}
	record, err = parse(value)
	return record, err == nil, err
}

// readJSON is readRecord for plain JSON.
func readJSON[T any](r Reader, key []byte) (T, bool, error) {
	return readRecord(r, key, func(value []byte) (record T, _ error) {
		if err := json.Unmarshal(value, &record); err != nil {
			return record, fmt.Errorf("read %s: %w", key, err)
		}
		return record, nil
	})
}

// readNumber returns the decimal number at key, or 0 if there is none.
func readNumber(r Reader, key []byte) (uint64, error) {
	value, err := r.Get(key)
	if err != nil || value == nil {
		return 0, err
	}
	number, err := strconv.ParseUint(string(value), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("read %s: %w", key, err)
	}
	return number, nil
}

// listRecords parses all values under prefix, in the order of their keys.
func listRecords[T any](r Reader, prefix string, parse func(value []byte) (T, error)) (records []T, err error) {
	err = ScanPrefix(r, []byte(prefix), func(_, value []byte) (bool, error) {
		record, err := parse(value)
		records = append(records, record)
		return true, err
	})
	return records, err
}

// HoldsPrefix reports whether some key begins with prefix.
func HoldsPrefix(r Reader, prefix []byte) (held bool, err error) {
	err = ScanPrefix(r, prefix, func(_, _ []byte) (bool, error) {
		held = true
		return false, nil
	})
	return held, err
}

// NamesWhere returns the keys under prefix whose values match, in order and without the prefix.
func NamesWhere(r Reader, prefix string, match func(value []byte) bool) (names []string, err error) {
	err = ScanPrefix(r, []byte(prefix), func(key, value []byte) (bool, error) {
		if match(value) {
			names = append(names, string(key[len(prefix):]))
		}
		return true, nil
	})
	return names, err
}
