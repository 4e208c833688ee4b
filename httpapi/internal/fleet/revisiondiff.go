package fleet

import (
	"bytes"
	"fmt"
	"strconv"

	"github.com/oprc/oprc-pm/httpapi/internal/catalogue"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

const contentDiff = "text/x-diff; charset=utf-8"

// DiffRevisions returns the differences between a revision and the one in ?to=, or the newest
// one.
func DiffRevisions(rq web.Request, key string) error {
	from, err := revisionNumber(rq)
	if err != nil {
		return err
	}
	to, given, err := rq.QueryCount("to")
	if err != nil {
		return err
	}
	if given && to == 0 {
		return web.InvalidField("to", "query parameter to must be the number of a revision, from 1")
	}
	var before, after model.Revision
	if err := rq.Read(func(r storage.Reader) error {
		number := uint64(to)
		if !given {
			d, err := web.ExistingDeployment(r, key)
			if err != nil {
				return err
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
	withClass := before.Class != nil && after.Class != nil // old revisions were stored without their class
	old, err := revisionText(before, withClass)
	if err != nil {
		return err
	}
	wanted, err := revisionText(after, withClass)
	if err != nil {
		return err
	}
	name := func(r model.Revision) string { return key + " revision " + strconv.FormatUint(r.Revision, 10) }
	rq.Ctx.SetContentType(contentDiff)
	rq.Ctx.Response.SetBodyString(manifest.Diff(name(before), name(after), string(old), string(wanted)))
	return nil
}

// revisionText returns a revision's deployment as YAML, followed by its class if withClass is true.
func revisionText(r model.Revision, withClass bool) ([]byte, error) {
	text, err := catalogue.SpecYAML(r.Deployment)
	if err != nil || !withClass {
		return text, err
	}
	class, err := model.MarshalYAML(map[string]*model.Class{"class": r.Class})
	return append(text, class...), err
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
