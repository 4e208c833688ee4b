package classes

import (
	"cmp"
	"context"
	"io"
	"time"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/internal/objects/publications"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// This file stores, lists and removes publications. No route returns their files.

// patienceForFiles keeps a silent destination from holding up a list.
const patienceForFiles = 2 * time.Second

// ListPublications lists the publications of a deployment, with the sites that lack them.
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
	err = viewAll(rq, func(r storage.Reader) (err error) {
		if record, err = storage.ReadPublications(r, key); err == nil {
			list, err = publications.List(r, key, cluster)
		}
		return err
	})
	ctx, cancel := context.WithTimeout(rq.Node.Base, patienceForFiles)
	defer cancel()
	for i := range list {
		list[i].Lost = rq.Node.ObjectBackups.HasLostPublished(ctx, key, &record.All[i])
	}
	return rq.AnswerResult(list, err)
}

// Publish stores a file as the next version of a publication. Its body comes as an upload, so that nothing is kept for
// a caller who is refused.
func (room *Room) Publish(rq web.Request, name string) error {
	selector, _, badSelector := rq.Query("selector")
	dryRun, _, badSwitch := rq.QueryBool("dry_run")
	asked, err := publicationRequest(rq, name)
	if err := cmp.Or(badSelector, rq.RefuseEmpty("selector", "dry_run"), badSwitch, err); err != nil {
		return err
	}
	d := asked.Deployment
	asked.Selector, asked.DryRun = selector, dryRun
	if rq.Node.Understood != nil {
		err = rq.Node.Understood(storage.PutPublications{Deployment: d.Key, Document: []byte("{}")})
	}
	if err := cmp.Or(err, asked.Check(), plans.CheckCollections(rq, d, d.Collections()...)); err != nil {
		return err
	}
	leave, err := room.transferSlots.take(cmp.Or(d.Project, model.DefaultProject), d.Key)
	if err != nil {
		return err
	}
	defer leave()
	text, err := receiveFile(rq)
	if err != nil {
		return err
	}
	defer func() { _ = text.Close() }() // only read
	return room.changePublications(rq, d.Key, func(ctx context.Context, s *publications.State) error {
		result, err := s.Publish(ctx, asked, text)
		rq.CountObjects(result.Objects)
		return rq.AnswerResult(result, err)
	})
}

// receiveFile copies the body to the disk, so that a slow caller holds up no other.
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

// RemovePublication ends the deliveries of a publication.
func (room *Room) RemovePublication(rq web.Request, name string) error {
	asked, err := publicationRequest(rq, name)
	if err != nil {
		return err
	}
	return room.changePublications(rq, asked.Deployment.Key, func(ctx context.Context, s *publications.State) error {
		return rq.AnswerResult(s.Remove(ctx, asked))
	})
}

func publicationRequest(rq web.Request, name string) (*publications.Request, error) {
	if err := rq.CheckSpelling(); err != nil {
		return nil, err
	}
	d, _, err := rq.DeveloperDeployment()
	apply := func(command storage.PutPublications) error {
		// The upload may have taken long.
		if _, _, err := rq.DeveloperDeployment(); err != nil {
			return err
		}
		_, err := rq.Apply(command, "")
		rq.IsAbout(d.Key + "/" + name)
		return err
	}
	return &publications.Request{Archive: rq.Node.ObjectBackups, Deployment: &d, Name: name, ID: rq.ID(), Apply: apply, Warn: rq.Warn}, err
}

// changePublications runs one change at a time on this node, which bounds the memory, and spares callers a conflict.
func (room *Room) changePublications(rq web.Request, key string, change func(context.Context, *publications.State) error) error {
	ctx, cancel := objectsDeadline(rq)
	defer cancel()
	select {
	case room.publishing <- struct{}{}:
		defer func() { <-room.publishing }()
	case <-ctx.Done():
		return model.Errorf(model.CodeThrottled, "this node is busy with other publications; try again")
	}
	var s *publications.State
	if err := viewAll(rq, func(r storage.Reader) (err error) {
		s, err = publications.Read(r, key, "")
		return err
	}); err != nil {
		return err
	}
	return change(ctx, s)
}
