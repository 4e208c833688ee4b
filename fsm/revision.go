package fsm

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"

	"github.com/oprc/oprc-pm/storage"
)

// writeRevisions writes a command's revision and drops the old revisions that the command names. It
// reports whether anything changed.
func (a *applier) writeRevisions(c storage.EncodedRecord) (changed bool, err error) {
	if c.Revision != nil {
		key := storage.RevisionKey(c.Deployment, c.Revision.Number)
		present, err := a.tx.Get(key)
		if err != nil {
			return false, err
		}
		if !bytes.Equal(present, c.Revision.Document) {
			changed = true
			document := bytes.Clone(c.Revision.Document)
			if err := a.put(storage.KindRevision, revisionName(key), key, document); err != nil {
				return false, err
			}
		}
	}
	for _, number := range c.DropRevisions {
		present, err := a.tx.Get(storage.RevisionKey(c.Deployment, number))
		if present != nil {
			changed, err = true, a.removeRevision(c.Deployment, number)
		}
		if err != nil {
			return false, err
		}
	}
	if c.KeepRevisionsFrom == 0 {
		return changed, nil
	}
	dropped, err := a.dropRevisions(c.Deployment, c.KeepRevisionsFrom)
	return changed || dropped, err
}

// dropRevisions drops the revisions before keepFrom. It always keeps the newest revision, and the
// newest that was ever good, which is the target of a rollback.
func (a *applier) dropRevisions(deployment string, keepFrom uint64) (dropped bool, err error) {
	var numbers []uint64
	var lastGood uint64
	err = storage.ListRevisions(a.tx, deployment, func(number uint64, record []byte) (bool, error) {
		good, err := wasGood(record)
		if err != nil {
			return false, fmt.Errorf("read revision %d of %s: %w", number, deployment, err)
		}
		if good {
			lastGood = number
		}
		numbers = append(numbers, number)
		return true, nil
	})
	if err != nil || len(numbers) == 0 {
		return false, err
	}
	for _, number := range numbers[:len(numbers)-1] {
		if number >= keepFrom || number == lastGood {
			continue
		}
		dropped = true
		if err := a.removeRevision(deployment, number); err != nil {
			return false, err
		}
	}
	return dropped, nil
}

// removeRevisions drops all revisions of a deployment.
func (a *applier) removeRevisions(deployment string) error {
	var numbers []uint64
	err := storage.ListRevisions(a.tx, deployment, func(number uint64, _ []byte) (bool, error) {
		numbers = append(numbers, number)
		return true, nil
	})
	if err != nil {
		return err
	}
	for _, number := range numbers {
		if err := a.removeRevision(deployment, number); err != nil {
			return err
		}
	}
	return nil
}

func (a *applier) removeRevision(deployment string, number uint64) error {
	key := storage.RevisionKey(deployment, number)
	return a.remove(storage.KindRevision, revisionName(key), key)
}

// revisionName is a revision's name for watchers: deployment/number, with a 20-digit number.
func revisionName(key []byte) string { return string(key[len(storage.RevisionPrefix):]) }

// wasGood reports whether a stored revision ever ran everywhere. That field precedes the long parts
// of the record.
func wasGood(record []byte) (bool, error) {
	good := false
	err := members(record, func(name string, value jsontext.Value) (bool, error) {
		if name == "good_since" {
			good = value.Kind() != jsontext.KindNull
		}
		return name != "good_since" && name != "deployment", nil
	})
	return good, err
}
