package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"sync/atomic"

	"github.com/oprc/oprc-pm/model"
)

// ObjectBackups lists the backups of a deployment's objects, the newest first. cluster may be "".
func (c *Client) ObjectBackups(ctx context.Context, key, cluster string) (list []model.ObjectBackup, warnings []string, _ error) {
	response, err := c.Do(ctx, Request{
		Method: http.MethodGet, Path: APIPath(Deployments, key, "backups"), Query: withoutEmptyValues(url.Values{"cluster": {cluster}}), ExtraTimeout: model.MaxObjectsTime,
		NoRetry: true, // the node has retried a failing destination already, and all nodes share it
	})
	if err != nil {
		return nil, nil, err
	}
	if err := json.Unmarshal(response.Body, &list); err != nil {
		return nil, nil, fmt.Errorf("decode the backups: %w", err)
	}
	return list, MetaOf(response.Header).Warnings, nil
}

// BackUpObjects backs up a deployment's objects, and returns the last progress message, which describes the finished
// backup. Meanwhile it stores the number of objects backed up so far in count. cluster may be "".
func (c *Client) BackUpObjects(ctx context.Context, key, cluster string, count *atomic.Int64) (last model.BackupProgress, _ error) {
	// A node sends the response headers before it starts the backup. So a request that got no response has made no
	// backup, and is as safe to retry as a read.
	r := Request{Method: http.MethodPost, Path: APIPath(Deployments, key, "backups"), Query: withoutEmptyValues(url.Values{"cluster": {cluster}}), onlyReads: true}
	response, err := c.Stream(ctx, r, exportStall)
	if err != nil {
		return last, err
	}
	defer func() { _ = response.Body.Close() }() // only read
	for lines := json.NewDecoder(response.Body); last.Backup == nil; count.Store(last.Objects) {
		if err := lines.Decode(&last); err != nil {
			return last, fmt.Errorf("the connection to the node failed, so the backup exists only if it is listed: %w", err)
		}
		if last.Error != "" {
			return last, errors.New(last.Error)
		}
	}
	return last, nil
}

// RestoreObjects asks the leader to restore a backup in a cluster, which may be "". With dryRun, it only returns what
// would be done. It is safe to retry, because a repeated request returns the restore that is already running.
func (c *Client) RestoreObjects(ctx context.Context, key, cluster, backup string, dryRun bool) (restore model.ObjectRestore, warnings []string, _ error) {
	query := withoutEmptyValues(url.Values{"cluster": {cluster}, "backup": {backup}})
	if dryRun {
		query.Set("dry_run", "true")
	}
	r := Request{Method: http.MethodPost, Path: APIPath(Deployments, key, "restores"), Query: query, onlyReads: dryRun, ExtraTimeout: model.MaxObjectsTime}
	response, err := awaitMerge(c, r, func(r Request) (*Response, error) { return c.Do(ctx, r) })
	if err != nil {
		return restore, nil, err
	}
	return restore, MetaOf(response.Header).Warnings, response.Decode(&restore)
}

// awaitMerge sends a request that needs a backup of objects. The node may first have to merge that backup with the
// changes that were saved after it, and awaitMerge repeats the request as long as the node reports that the merge is
// still running. Each request waits only ten seconds, so that no proxy times out on a silent connection.
func awaitMerge[T any](c *Client, r Request, send func(Request) (T, error)) (T, error) {
	r.Header = http.Header{"Prefer": {"wait=10"}}
	for {
		answer, err := send(r)
		refusal, is := errors.AsType[*Error](err)
		if !is || model.ReasonOf(err) != model.ReasonMergeRuns {
			return answer, err
		}
		if c.cfg.Progress != nil {
			c.cfg.Progress(refusal.Message)
		}
	}
}

// CancelObjectRestore cancels the restore in a cluster, which may be "".
func (c *Client) CancelObjectRestore(ctx context.Context, key, cluster string) (restore model.ObjectRestore, _ error) {
	response, err := c.Do(ctx, Request{Method: http.MethodPost, Path: APIPath(Deployments, key, "restores", "cancel"), Query: withoutEmptyValues(url.Values{"cluster": {cluster}})})
	if err != nil {
		return restore, err
	}
	return restore, response.Decode(&restore)
}

// ObjectRestores returns the newest restore of a deployment in the given cluster, or in each cluster if that is "".
func (c *Client) ObjectRestores(ctx context.Context, key, cluster string) (list []model.ObjectRestore, _ error) {
	response, err := c.Do(ctx, Request{Method: http.MethodGet, Path: APIPath(Deployments, key, "restores"), Query: withoutEmptyValues(url.Values{"cluster": {cluster}})})
	if err != nil {
		return nil, err
	}
	return list, response.Decode(&list)
}

// DismissLoss is for a site that has lost objects that the backup with this id still holds. It tells the server that
// the loss is accepted, so that these objects are no longer reported as missing. It returns that backup.
func (c *Client) DismissLoss(ctx context.Context, key, cluster, id string) (b model.ObjectBackup, _ error) {
	response, err := c.Do(ctx, Request{
		Method: http.MethodPost, Path: APIPath(Deployments, key, "backups", id, "dismiss"), Query: withoutEmptyValues(url.Values{"cluster": {cluster}}), ExtraTimeout: model.MaxObjectsTime,
	})
	if err != nil {
		return b, err
	}
	return b, response.Decode(&b)
}
