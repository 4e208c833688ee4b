package nodes

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/backup"
)

// The path, the timeouts, the content type and the headers for backups of the control plane's state.
const (
	SnapshotPath = "/api/v1/cluster/snapshot"
	// restoreTimeout is the timeout for a restore, and SnapshotTimeout for the transfer of a
	// backup.
	restoreTimeout  = 15 * time.Minute
	SnapshotTimeout = time.Hour

	contentBackup = "application/vnd.oprc.backup"
	headerDigest  = "X-Oprc-Digest"
	headerContent = "X-Oprc-Content-Digest"
)

func snapshotsOf(rq web.Request) (web.Snapshots, error) {
	if rq.Node.Snapshots == nil {
		return nil, model.Errorf(model.CodeFailedPrecondition, "this node does not create backups")
	}
	return rq.Node.Snapshots, nil
}

// stillAllowed checks the caller's rights again, by an empty read of the store with the consistency that opts asks for.
// Other requests get this check when they read the store, but saving or restoring a backup bypasses such reads. Without
// the check, a node that lags behind could accept a revoked token.
func stillAllowed(rq web.Request, opts storage.ReadOptions) error {
	if web.AuthMode(rq) != config.AuthEnforce {
		return nil
	}
	_, err := rq.View(opts, func(storage.Reader) error { return nil })
	return err
}

// SaveSnapshot streams a backup. An error after the first byte aborts the connection. The
// file ends in a checksum.
func SaveSnapshot(rq web.Request) error {
	snapshots, err := snapshotsOf(rq)
	if err != nil {
		return err
	}
	opts, err := rq.ReadOptions()
	if err != nil {
		return err
	}
	if err := stillAllowed(rq, opts); err != nil {
		return err
	}
	rq.Ctx.SetContentType(contentBackup)
	if rq.Ctx.IsHead() {
		return nil
	}
	ctx, cancel := context.WithTimeout(rq.Node.Base, SnapshotTimeout)
	r, w := io.Pipe()
	stream := &snapshotStream{
		PipeReader: r, conn: rq.Ctx.Conn(), writeTimeout: rq.Node.Config.WriteTimeout, cancel: cancel, done: make(chan struct{}),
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
			rq.Node.Logger.Debug("backup stream closed", "err", err)
		}
	}()
	select {
	case h := <-begun:
		rq.SetIndex(h.Index)
		rq.Ctx.Response.Header.Set(headerDigest, h.Digest)
		rq.Ctx.Response.Header.Set(headerContent, h.ContentDigest)
		rq.Ctx.Response.Header.Set(fasthttp.HeaderContentDisposition,
			`attachment; filename="oprc-`+strconv.FormatUint(h.Index, 10)+`.backup"`)
		return rq.AnswerStream(stream)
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
	conn         net.Conn
	writeTimeout time.Duration
	cancel       context.CancelFunc
	done         chan struct{}
}

// Read implements io.Reader.
func (s *snapshotStream) Read(p []byte) (int, error) {
	n, err := s.PipeReader.Read(p)
	if derr := s.conn.SetWriteDeadline(time.Now().Add(s.writeTimeout)); derr != nil {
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
	Status        string            `json:"status"`
	Index         uint64            `json:"index"`
	FromCluster   string            `json:"from_cluster"`
	FromIndex     uint64            `json:"from_index"`
	ContentDigest string            `json:"content_digest"`
	Documents     map[string]uint64 `json:"documents"`
}

// RestoreSnapshot replaces the control plane's state with the backup in the body.
func (h *Handlers) RestoreSnapshot(rq web.Request) error {
	snapshots, err := snapshotsOf(rq)
	if err != nil {
		return err
	}
	force, _, err := rq.QueryBool("force")
	if err != nil {
		return err
	}
	body := rq.Ctx.PostBody()
	if len(body) == 0 {
		return web.InvalidField("body", "the body must be a backup")
	}
	if !h.restoring.TryLock() {
		return model.Errorf(model.CodeUnavailable, "this node is restoring another backup; try again")
	}
	defer h.restoring.Unlock()
	still := func() error { return stillAllowed(rq, storage.ReadOptions{}) }
	if err := still(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(rq.Node.Base, restoreTimeout)
	defer cancel()
	header, result, err := snapshots.Restore(ctx, bytes.NewReader(body), backup.RestoreOptions{
		Force: force, Access: isAdmin(rq), AccessStays: rq.Warn, Still: still,
	})
	if err != nil {
		return err
	}
	rq.SetIndex(result.Index)
	recordRestore(rq, header)
	return rq.AnswerValue(restoreAnswer{
		Status: "restored", Index: result.Index, FromCluster: header.ClusterID, FromIndex: header.Index, ContentDigest: header.ContentDigest, Documents: header.Documents,
	})
}

// recordRestore stores an event that reports the restore of a backup. The restore command can't add the event itself,
// because the effect of an existing command in the replicated log must never change.
func recordRestore(rq web.Request, h backup.Header) {
	event := model.Event{
		Type: model.EventWarning, Kind: model.EventAboutNode, Name: rq.Node.NodeName, Reason: model.EventBackupRestored,
		Message: fmt.Sprintf("the state was replaced with the backup of %s: cluster %s at index %d", h.CreatedAt.Format(time.RFC3339), h.ClusterID, h.Index),
	}
	if names := suspendedPublications(rq); len(names) > 0 {
		const advice = "no site gets them, because the sites may have newer versions; publish their present files again"
		event.Message += "; the publications are suspended, and " + advice
		rq.Warn("the publications " + model.NameList(names) + " are suspended, and " + advice)
	}
	if !rq.RecordEvent(event) {
		rq.Warn("the backup is restored, but the event about it may be missing")
	}
}

// suspendedPublications returns all publications (files of objects that the leader delivers to sites), as
// DEPLOYMENT/NAME. It is called just after a restore, which suspends the delivery of all of them.
func suspendedPublications(rq web.Request) (names []string) {
	// An error only loses the warning. The list of each deployment's publications still shows that they are suspended.
	_, _ = rq.ViewWithoutHeaders(storage.ReadOptions{}, func(r storage.Reader) error {
		names = nil
		return storage.ScanPrefix(r, []byte(storage.PublicationsPrefix), func(key, value []byte) (bool, error) {
			var record storage.Publications
			err := json.Unmarshal(value, &record)
			for _, p := range record.All {
				names = append(names, string(key[len(storage.PublicationsPrefix):])+"/"+p.Name)
			}
			return true, err
		})
	})
	return names
}

// isAdmin reports whether the caller is a real admin, and not merely allowed because access control
// is off.
func isAdmin(rq web.Request) bool {
	c := web.CallerOf(rq.Ctx)
	return c != nil && c.Rights.Has(access.State, access.Write)
}

// ListSnapshots lists the scheduled backups.
func ListSnapshots(rq web.Request) error {
	return answerBackups(rq, rq.Node.LiveConfig.Load().RequestTimeout, web.Snapshots.List)
}

// RunSnapshot creates a backup now, at the destinations of scheduled backups.
func (h *Handlers) RunSnapshot(rq web.Request) error {
	defer h.backups.forget()
	return answerBackups(rq, restoreTimeout, web.Snapshots.Run)
}

func answerBackups(rq web.Request, timeout time.Duration, get func(web.Snapshots, context.Context) ([]model.StoredBackup, error)) error {
	snapshots, err := snapshotsOf(rq)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(rq.Node.Base, timeout)
	defer cancel()
	list, err := get(snapshots, ctx)
	if err != nil {
		return err
	}
	if list == nil {
		list = []model.StoredBackup{}
	}
	return rq.AnswerValue(list)
}
