package httpapi

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/backup"
)

// Snapshots creates and restores backups. Any error that is not a *model.Error is a bug.
type Snapshots interface {
	// Save writes a backup to w; begin gets its header first.
	Save(ctx context.Context, w io.Writer, consistency storage.Consistency, begin func(backup.Header) error) error
	// Restore replaces the state of the control plane.
	Restore(ctx context.Context, file io.ReadSeeker, opts backup.RestoreOptions) (backup.Header, storage.Result, error)
	// List returns the backups at the scheduled destinations, newest first. Run creates one there
	// now. Errors: failed_precondition if there is no destination.
	List(ctx context.Context) ([]model.StoredBackup, error)
	Run(ctx context.Context) ([]model.StoredBackup, error)
	// Interval returns the time between scheduled backups, or 0 if none are scheduled.
	Interval() time.Duration
	// Destinations returns where Run and the schedule store backups, without credentials.
	Destinations() []string
	// Running returns the progress of the backup that this node is creating, or nil if there is
	// none.
	Running() *model.RunningBackup
}

const (
	snapshotPath = "/api/v1/cluster/snapshot"
	// restoreTimeout is the timeout for a restore, and snapshotTimeout for the transfer of a
	// backup.
	restoreTimeout  = 15 * time.Minute
	snapshotTimeout = time.Hour

	contentBackup = "application/vnd.oprc.backup"
	headerDigest  = "X-Oprc-Digest"
	headerContent = "X-Oprc-Content-Digest"
)

// limitsOf sets separate body limits for backups and for requests to the gateway.
func (s *Server) limitsOf(header *fasthttp.RequestHeader) fasthttp.RequestConfig {
	path, _, _ := bytes.Cut(header.RequestURI(), []byte("?"))
	if bytes.HasPrefix(path, []byte(gatewayPath)) && s.gateway != nil {
		return fasthttp.RequestConfig{MaxRequestBodySize: s.gateway.MaxPayloadBytes}
	}
	if string(path) != snapshotPath || !header.IsPost() {
		return fasthttp.RequestConfig{MaxRequestBodySize: s.live.Load().MaxBodyBytes}
	}
	return fasthttp.RequestConfig{MaxRequestBodySize: s.live.Load().MaxRestoreBytes, ReadTimeout: snapshotTimeout}
}

func (rq request) snapshots() (Snapshots, error) {
	if rq.s.deps.Snapshots == nil {
		return nil, model.Errorf(model.CodeFailedPrecondition, "this node does not create backups")
	}
	return rq.s.deps.Snapshots, nil
}

// stillAllowed checks the caller's rights in a view, as fresh as opts asks. Backups are read and
// restored outside the request views that normally check rights, and this node may not have seen a
// revocation yet.
func (rq request) stillAllowed(opts storage.ReadOptions) error {
	if rq.s.cfg.Auth != config.AuthEnforce {
		return nil
	}
	_, err := rq.view(opts, func(storage.Reader) error { return nil })
	return err
}

// handleSaveSnapshot streams a backup. An error after the first byte aborts the connection. The
// file ends in a checksum.
func (s *Server) handleSaveSnapshot(rq request) error {
	snapshots, err := rq.snapshots()
	if err != nil {
		return err
	}
	opts, err := rq.readOptions()
	if err != nil {
		return err
	}
	if err := rq.stillAllowed(opts); err != nil {
		return err
	}
	rq.ctx.SetContentType(contentBackup)
	if rq.ctx.IsHead() {
		return nil
	}
	ctx, cancel := context.WithTimeout(s.base, snapshotTimeout)
	r, w := io.Pipe()
	stream := &snapshotStream{
		PipeReader: r, conn: rq.ctx.Conn(), patience: s.cfg.WriteTimeout, cancel: cancel, done: make(chan struct{}),
	}
	begun := make(chan backup.Header, 1)
	failed := make(chan error, 1)
	go func() { // ends with the stream
		defer close(stream.done)
		err := snapshots.Save(ctx, w, opts.Consistency, func(h backup.Header) error {
			begun <- h
			return nil
		})
		failed <- err
		if err := w.CloseWithError(err); err != nil {
			s.deps.Logger.Debug("backup stream closed", "err", err)
		}
	}()
	select {
	case h := <-begun:
		rq.setIndex(h.Index)
		rq.ctx.Response.Header.Set(headerDigest, h.Digest)
		rq.ctx.Response.Header.Set(headerContent, h.ContentDigest)
		rq.ctx.Response.Header.Set(fasthttp.HeaderContentDisposition,
			`attachment; filename="oprc-`+strconv.FormatUint(h.Index, 10)+`.backup"`)
		return rq.answerStream(stream)
	case err := <-failed:
		if err == nil {
			err = errors.New("the backup has no header")
		}
		return errors.Join(err, stream.Close())
	}
}

// snapshotStream is a response body in which each piece has its own write deadline.
type snapshotStream struct {
	*io.PipeReader
	conn     net.Conn
	patience time.Duration
	cancel   context.CancelFunc
	done     chan struct{}
}

// Read implements io.Reader.
func (s *snapshotStream) Read(p []byte) (int, error) {
	n, err := s.PipeReader.Read(p)
	if derr := s.conn.SetWriteDeadline(time.Now().Add(s.patience)); derr != nil {
		return n, derr
	}
	return n, err
}

// Close stops the backup and waits for it.
func (s *snapshotStream) Close() error {
	s.cancel()
	err := s.PipeReader.Close()
	<-s.done
	return err
}

// restoreAnswer describes what was restored.
type restoreAnswer struct {
	Status      string            `json:"status"`
	Index       uint64            `json:"index"`
	FromCluster string            `json:"from_cluster"`
	FromIndex   uint64            `json:"from_index"`
	Content     string            `json:"content_digest"`
	Documents   map[string]uint64 `json:"documents"`
}

// handleRestoreSnapshot replaces the control plane's state with the backup in the body.
func (s *Server) handleRestoreSnapshot(rq request) error {
	snapshots, err := rq.snapshots()
	if err != nil {
		return err
	}
	force, _, err := rq.queryBool("force")
	if err != nil {
		return err
	}
	body := rq.ctx.PostBody()
	if len(body) == 0 {
		return invalidField("body", "the body must be a backup")
	}
	if !s.restoring.TryLock() {
		return model.Errorf(model.CodeUnavailable, "this node is restoring another backup; try again")
	}
	defer s.restoring.Unlock()
	still := func() error { return rq.stillAllowed(storage.ReadOptions{}) }
	if err := still(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(s.base, restoreTimeout)
	defer cancel()
	h, result, err := snapshots.Restore(ctx, bytes.NewReader(body), backup.RestoreOptions{
		Force: force, Access: rq.isAdmin(), AccessStays: rq.warn, Still: still,
	})
	if err != nil {
		return err
	}
	rq.setIndex(result.Index)
	rq.recordRestore(h)
	return rq.answerValue(restoreAnswer{
		Status: "restored", Index: result.Index, FromCluster: h.ClusterID, FromIndex: h.Index, Content: h.ContentDigest, Documents: h.Documents,
	})
}

// recordRestore stores the event about a restore. The event is a command of its own, which every
// release knows. If the restore itself wrote it, replicas of an earlier release would differ.
func (rq request) recordRestore(h backup.Header) {
	event := model.Event{
		At: time.Now().UTC(), Type: model.EventWarning, Kind: model.EventAboutNode, Name: rq.s.deps.NodeName,
		Reason: model.EventBackupRestored, RequestID: rq.id(),
		Message: fmt.Sprintf("the state was replaced with the backup of %s: cluster %s at index %d", h.CreatedAt.Format(time.RFC3339), h.ClusterID, h.Index),
	}
	if caller := callerOf(rq.ctx); caller != nil {
		event.ChangedBy = model.ChangedBy{By: caller.Principal, ByName: caller.Name}
	}
	ctx, cancel := context.WithTimeout(rq.s.base, rq.s.live.Load().RequestTimeout)
	defer cancel()
	if _, err := rq.s.deps.Store.Apply(ctx, storage.Request{Command: storage.RecordEvents{Events: []model.Event{event}}}); err != nil {
		rq.s.deps.Logger.Warn("event was not recorded", "reason", event.Reason, "err", err)
		rq.warn("the backup is restored, but the event about it may be missing")
	}
}

// isAdmin reports whether the caller is a real admin, and not merely allowed because access control
// is off.
func (rq request) isAdmin() bool {
	c := callerOf(rq.ctx)
	return c != nil && c.Rights.Has(access.State, access.Write)
}

// handleListSnapshots lists the scheduled backups.
func (s *Server) handleListSnapshots(rq request) error {
	return rq.answerBackups(s.live.Load().RequestTimeout, Snapshots.List)
}

// handleRunSnapshot creates a backup now, at the destinations of scheduled backups.
func (s *Server) handleRunSnapshot(rq request) error {
	defer s.backups.forget()
	return rq.answerBackups(restoreTimeout, Snapshots.Run)
}

func (rq request) answerBackups(timeout time.Duration, get func(Snapshots, context.Context) ([]model.StoredBackup, error)) error {
	snapshots, err := rq.snapshots()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(rq.s.base, timeout)
	defer cancel()
	list, err := get(snapshots, ctx)
	if err != nil {
		return err
	}
	if list == nil {
		list = []model.StoredBackup{}
	}
	return rq.answerValue(list)
}
