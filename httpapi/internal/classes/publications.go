package classes

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/preview"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/internal/objects/publications"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// This file stores, lists, undoes and removes publications. A publication is a named, versioned file of objects that
// the leader delivers to a deployment's sites. No route returns the content of a published file.

// publishedFilesTimeout limits the check that the published files still exist, so that a backup destination that does
// not answer cannot delay the list of publications.
const publishedFilesTimeout = 2 * time.Second

// ListPublications lists the publications of a deployment, and for each one the sites that have not received it yet.
func ListPublications(rq web.Request, key string) error {
	if _, err := rq.View(storage.ReadOptions{}, func(r storage.Reader) error {
		_, err := web.ExistingDeployment(r, key)
		return err
	}); err != nil {
		return err
	}
	cluster, err := rq.QueryName("cluster")
	if err != nil {
		return err
	}
	var list []model.PublicationStatus
	var record storage.Publications
	err = viewAllProjects(rq, func(r storage.Reader) (err error) {
		if record, err = storage.ReadPublications(r, key); err == nil {
			list, err = publications.List(r, key, cluster)
		}
		return err
	})
	ctx, cancel := context.WithTimeout(rq.Node.Base, publishedFilesTimeout)
	defer cancel()
	for i := range list {
		list[i].History = record.All[i].History()
		list[i].Lost = rq.Node.ObjectBackups.IsPublicationFileLost(ctx, key, &record.All[i])
	}
	return rq.AnswerResult(list, err)
}

// Publish stores a file as the next version of a publication. It reads the body as a stream, after the checks, so that
// no memory is spent on the body of a refused caller.
func (h *Handlers) Publish(rq web.Request, name string) error {
	rq.KnownParameters.Add("max_change")
	asked, err := versionRequest(rq, name)
	if err != nil {
		return err
	}
	d := asked.Deployment
	for _, limit := range rq.Ctx.QueryArgs().PeekMulti("max_change") {
		if len(bytes.TrimSpace(limit)) == 0 {
			return web.InvalidField("max_change", "query parameter max_change is empty: give it a value, or leave it out")
		}
		asked.MaxChange = append(asked.MaxChange, string(limit))
	}
	if err := checkPublishing(rq, asked); err != nil {
		return err
	}
	leave, err := h.transferSlots.take(cmp.Or(d.Project, model.DefaultProject), d.Key)
	if err != nil {
		return err
	}
	defer leave()
	text, err := receiveFile(rq)
	if err != nil {
		return err
	}
	defer func() { _ = text.Close() }() // only read
	return h.changePublications(rq, d.Key, func(ctx context.Context, s *publications.State) error {
		result, err := s.Publish(ctx, asked, text)
		rq.SetAuditObjectCount(result.Objects)
		return rq.AnswerResult(result, err)
	})
}

// versionRequest reads the query parameters that Publish and UndoPublication share.
func versionRequest(rq web.Request, name string) (*publications.Request, error) {
	selector, _, badSelector := rq.Query("selector")
	dryRun, _, badSwitch := rq.QueryBool("dry_run")
	allSites, _, badScope := rq.QueryBool("all_clusters")
	allowed := web.AllowedMistakes(rq)
	asked, err := publicationRequest(rq, name)
	if err := cmp.Or(badSelector, rq.RefuseEmpty("selector", "dry_run", "all_clusters"), badSwitch, badScope, err); err != nil {
		return nil, err
	}
	asked.Selector, asked.AllSites = selector, allSites
	asked.DryRun, asked.AllowedMistakes = dryRun, allowed
	return asked, nil
}

// checkPublishing makes all checks of a new version that do not need the uploaded file.
func checkPublishing(rq web.Request, asked *publications.Request) error {
	d := asked.Deployment
	return cmp.Or(asked.Check(), plans.CheckCollections(rq, d, d.Collections()...))
}

// UndoPublication publishes the objects of an earlier version again.
func (h *Handlers) UndoPublication(rq web.Request, name string) error {
	version, _, badVersion := rq.QueryCount("to_version")
	asked, err := versionRequest(rq, name)
	if err := cmp.Or(badVersion, err); err != nil {
		return err
	}
	if err := checkPublishing(rq, asked); err != nil {
		return err
	}
	return h.changePublications(rq, asked.Deployment.Key, func(ctx context.Context, s *publications.State) error {
		if err := preview.Check(rq, s.StampOf(name)); err != nil {
			return err
		}
		result, err := s.Undo(ctx, asked, uint64(version)) //nolint:gosec // a count is not negative
		rq.SetAuditObjectCount(result.Objects)
		return rq.AnswerResult(result, err)
	})
}

// receiveFile copies the request body to a temporary file, so that a slow upload does not block other changes of
// publications.
func receiveFile(rq web.Request) (io.ReadCloser, error) {
	body, size := rq.UploadBody(grids.LargeTransferTimeout)
	if size > model.MaxPublicationBytes {
		return nil, model.ErrPublicationTooLarge
	}
	limited := &io.LimitedReader{R: body, N: model.MaxPublicationBytes + 1}
	text, err := rq.Node.ObjectBackups.Spool(limited)
	if err == nil && limited.N == 0 {
		return nil, cmp.Or(text.Close(), model.ErrPublicationTooLarge)
	}
	return text, err
}

// RemovePublication removes a publication, so that it is no longer delivered to sites.
func (h *Handlers) RemovePublication(rq web.Request, name string) error {
	asked, err := publicationRequest(rq, name)
	if err != nil {
		return err
	}
	return h.changePublications(rq, asked.Deployment.Key, func(ctx context.Context, s *publications.State) error {
		return rq.AnswerResult(s.Remove(ctx, asked))
	})
}

func publicationRequest(rq web.Request, name string) (*publications.Request, error) {
	if err := rq.CheckSpelling(); err != nil {
		return nil, err
	}
	d, _, err := rq.AuthorizedDeployment()
	apply := func(command storage.PutPublications) error {
		// The upload may have taken long, so check the caller's rights again.
		if _, _, err := rq.AuthorizedDeployment(); err != nil {
			return err
		}
		_, err := rq.Apply(command, "")
		rq.SetAuditName(d.Key + "/" + name)
		return err
	}
	asked := &publications.Request{Archive: rq.Node.ObjectBackups, Deployment: &d, Name: name, ID: rq.ID(), Apply: apply, Warn: rq.Warn}
	if caller := web.CallerOf(rq.Ctx); caller != nil {
		asked.CallerName = fmt.Sprintf("%.100s", cmp.Or(caller.Name, caller.Principal))
	}
	return asked, err
}

// changePublications reads a deployment's publications, and calls change with them. This node runs one such change at a
// time, which limits the memory used and avoids write conflicts between callers.
func (h *Handlers) changePublications(rq web.Request, key string, change func(context.Context, *publications.State) error) error {
	ctx, cancel := objectsDeadline(rq)
	defer cancel()
	select {
	case h.publishing <- struct{}{}:
		defer func() { <-h.publishing }()
	case <-ctx.Done():
		return model.Errorf(model.CodeThrottled, "this node is busy with other publications; try again")
	}
	var s *publications.State
	if err := viewAllProjects(rq, func(r storage.Reader) (err error) {
		s, err = publications.ReadState(r, key, "")
		return err
	}); err != nil {
		return err
	}
	return change(ctx, s)
}
