package fleet

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/catalogue"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// ListRevisions returns the retained revisions of a deployment, oldest first.
func ListRevisions(rq web.Request, key string) error {
	var docs [][]byte
	exists := false
	err := rq.Read(func(r storage.Reader) error {
		docs = docs[:0]
		doc, err := r.Get(storage.DeploymentKey(key))
		if exists = doc != nil; err != nil || !exists {
			return err
		}
		return storage.ListRevisions(r, key, func(_ uint64, record []byte) (bool, error) {
			docs = append(docs, bytes.Clone(record))
			return true, nil
		})
	})
	switch {
	case err != nil:
		return err
	case !exists:
		return web.DeploymentMissing(key)
	}
	return answerDocuments(rq, docs)
}

func revisionMissing(key string, number uint64) error {
	return model.Errorf(model.CodeNotFound, "deployment %q has no revision %d (any more)", key, number)
}

// revisionNumber reads the path parameter "revision".
func revisionNumber(rq web.Request) (uint64, error) {
	text, err := rq.PathParam("revision")
	if err != nil {
		return 0, err
	}
	number, err := strconv.ParseUint(text, 10, 64)
	if err != nil || number == 0 {
		return 0, web.InvalidField("revision", "path parameter revision must be a number from 1, not %q", web.Printable([]byte(text)))
	}
	return number, nil
}

// GetRevision answers GET /api/v1/deployments/{key}/revisions/{revision}.
func GetRevision(rq web.Request, key string) error {
	number, err := revisionNumber(rq)
	if err != nil {
		return err
	}
	view, err := rq.QueryView(web.ViewFull, web.ViewYAML)
	if err != nil {
		return err
	}
	var record []byte
	err = rq.Read(func(r storage.Reader) error {
		found, err := r.Get(storage.RevisionKey(key, number))
		record = bytes.Clone(found)
		return err
	})
	switch {
	case err != nil:
		return err
	case record == nil:
		return revisionMissing(key, number)
	case view == web.ViewYAML:
		var revision model.Revision
		if err := json.Unmarshal(record, &revision); err != nil {
			return fmt.Errorf("read revision %d of %q: %w", number, key, err)
		}
		return catalogue.AnswerSpecYAML(rq, revision.Deployment)
	}
	return rq.AnswerJSON(fasthttp.StatusOK, append(record, '\n'))
}
