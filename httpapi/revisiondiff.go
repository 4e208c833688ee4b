package httpapi

import (
	"bytes"
	"fmt"
	"strconv"

	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

const contentDiff = "text/x-diff; charset=utf-8"

// handleDiffRevisions returns the differences between a revision and the one in ?to=, or the newest
// one.
func (s *Server) handleDiffRevisions(rq request) error {
	key, err := rq.pathParam("key")
	if err != nil {
		return err
	}
	from, err := rq.revisionNumber()
	if err != nil {
		return err
	}
	to, given, err := rq.queryCount("to")
	if err != nil {
		return err
	}
	if given && to == 0 {
		return invalidField("to", "query parameter to must be the number of a revision, from 1")
	}
	opts, err := rq.readOptions()
	if err != nil {
		return err
	}
	var before, after model.Revision
	if _, err := rq.view(opts, func(r storage.Reader) error {
		number := uint64(to)
		if !given {
			d, found, err := readDeployment(r, key)
			if err != nil {
				return err
			}
			if !found {
				return deploymentMissing(key)
			}
			number = d.Revision
		}
		if before, err = keptRevision(r, key, from); err == nil {
			after, err = keptRevision(r, key, number)
		}
		return err
	}); err != nil {
		return err
	}
	old, err := wishOf(before.Deployment)
	if err != nil {
		return err
	}
	wanted, err := wishOf(after.Deployment)
	if err != nil {
		return err
	}
	name := func(r model.Revision) string { return key + " revision " + strconv.FormatUint(r.Revision, 10) }
	rq.ctx.SetContentType(contentDiff)
	rq.ctx.Response.SetBodyString(manifest.Diff(name(before), name(after), string(old), string(wanted)))
	return nil
}

// keptRevision reads one revision of a deployment.
func keptRevision(r storage.Reader, key string, number uint64) (revision model.Revision, err error) {
	record, err := r.Get(storage.RevisionKey(key, number))
	if err != nil {
		return revision, err
	}
	if record == nil {
		return revision, revisionMissing(key, number)
	}
	if revision, err = model.ParseRevision(bytes.Clone(record)); err != nil {
		return revision, fmt.Errorf("read revision %d of %q: %w", number, key, err)
	}
	return revision, nil
}
