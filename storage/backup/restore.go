package backup

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Target is the part of a storage.Store that a backup is restored into.
type Target interface {
	Apply(ctx context.Context, req storage.Request) (storage.Result, error)
	View(ctx context.Context, opts storage.ReadOptions, fn func(storage.Reader) error) (storage.ReadInfo, error)
}

const (
	// stageTimeout bounds the staging of one part, commitTimeout the commit: every
	// node reads the whole backup twice and writes what differs.
	stageTimeout  = 30 * time.Second
	commitTimeout = 10 * time.Minute
	abortTimeout  = 10 * time.Second
	// commitPatience is how long to retry a commit that the cluster cannot do right now, for
	// example because a node is slow. Giving up would mean staging everything again.
	commitPatience = 20 * time.Second
	commitPause    = 200 * time.Millisecond
)

// RestoreOptions of Restore.
type RestoreOptions struct {
	// Force restores even if the cluster holds documents.
	Force bool
	// Access restores the backup's tokens and roles into a cluster that has none of its own. It is
	// set for an admin, and for the nodes' configuration.
	Access bool
	// AccessStays, if not nil, is called with the reason if the backup has tokens and roles that
	// are not restored.
	AccessStays func(why string)
	// Staged, if not nil, is called with the number of bytes staged so far.
	Staged func(bytes int64)
	// Still, if not nil, is called after staging, which may take minutes. If it returns an error,
	// the restore is aborted.
	Still func() error
}

// Restore atomically replaces the state of the cluster behind store with the backup in file. A
// damaged file changes nothing.
func Restore(ctx context.Context, store Target, file io.ReadSeeker, opts RestoreOptions) (Header, storage.Result, error) {
	c := storage.CommitRestore{ID: storage.VerifiedRestore + rand.Text(), Force: opts.Force, Access: opts.Access}
	h, access, err := check(ctx, store, file, &c)
	if err != nil {
		return h, storage.Result{}, err
	}
	if !access {
		opts.AccessStays = nil
	}
	result, err := stageAndCommit(ctx, store, file, c, opts)
	if err != nil && model.CodeOf(err) != model.CodeUnknownOutcome {
		// Leftover parts only waste space; the next restore drops them.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
		defer cancel()
		_, aborted := store.Apply(ctx, storage.Request{Command: storage.AbortRestore{ID: c.ID}})
		err = withAbort(err, aborted)
	}
	return h, result, err
}

// withAbort keeps the code of err.
func withAbort(err, aborted error) error {
	if aborted == nil {
		return err
	}
	return fmt.Errorf("%w (and what was staged stays until the next restore: %w)", err, aborted)
}

// check validates a backup before anything is staged, and reports whether it has tokens or roles.
func check(ctx context.Context, store Target, file io.ReadSeeker, c *storage.CommitRestore) (h Header, access bool, err error) {
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return h, false, fmt.Errorf("read the backup: %w", err)
	}
	sum := sha256.New()
	h, err = Read(io.TeeReader(&contextReader{ctx, file}, sum), func(key, _ []byte) error {
		record, ok := strings.CutPrefix(string(key), storage.AccessPrefix)
		access = access || ok && (storage.IsTokenRecord(record) || storage.IsGrantRecord(record))
		return nil
	})
	if Refused(err) {
		return h, access, &model.Error{Code: model.CodeInvalid, Message: err.Error(), Err: err}
	}
	if err != nil {
		return h, access, fmt.Errorf("read the backup: %w", err)
	}
	c.Sha256 = [sha256.Size]byte(sum.Sum(nil))
	c.MinIndex = h.Index + 1
	if h.Format > storage.ContentFormat {
		c.Format = h.Format
	}
	if c.Force {
		return h, access, nil
	}
	what := ""
	_, err = store.View(ctx, storage.ReadOptions{}, func(r storage.Reader) (err error) {
		what, err = storage.HoldsDocuments(r)
		return err
	})
	if err != nil {
		return h, access, fmt.Errorf("check what the cluster holds: %w", err)
	}
	if what != "" {
		return h, access, model.Errorf(model.CodeConflict, "the cluster holds %s: force the restore to replace all that it holds", what)
	}
	return h, access, nil
}

// accessStays returns the reason why a restore leaves tokens and roles unchanged, or "" if it
// restores them.
func accessStays(ctx context.Context, store Target, admin bool) (why string, err error) {
	held := false
	_, err = store.View(ctx, storage.ReadOptions{}, func(r storage.Reader) (err error) {
		held, err = storage.HoldsAccess(r)
		return err
	})
	switch {
	case err != nil:
		return "", fmt.Errorf("look for tokens and roles: %w", err)
	case held:
		return "tokens and roles of the backup were not restored, because this control plane has its own, and a revoked " +
			"token must not become valid again. To get those of the backup, restore it with --data-dir DIR into a new " +
			"control plane, before access init or auth.grants_file make a token there", nil
	case !admin:
		return "tokens and roles of the backup were not restored, because only an admin may restore them. To get them, " +
			"repeat the restore on the machine of a node with --force --data-dir DIR, where DIR is the node's data directory", nil
	}
	return "", nil
}

func stageAndCommit(ctx context.Context, store Target, file io.ReadSeeker, c storage.CommitRestore, opts RestoreOptions) (storage.Result, error) {
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return storage.Result{}, fmt.Errorf("read the backup: %w", err)
	}
	var staged int64
	parts, err := eachPart(file, func(part uint32, data []byte) error {
		step, cancel := context.WithTimeout(ctx, stageTimeout)
		defer cancel()
		_, err := store.Apply(step, storage.Request{Command: storage.StageRestore{ID: c.ID, Part: part, Data: bytes.Clone(data)}})
		if err != nil {
			return fmt.Errorf("stage part %d of the backup: %w", part, outcomeOf(err))
		}
		if staged += int64(len(data)); opts.Staged != nil {
			opts.Staged(staged)
		}
		return nil
	})
	if err != nil {
		return storage.Result{}, err
	}
	if opts.Still != nil {
		if err := opts.Still(); err != nil {
			return storage.Result{}, err
		}
	}
	stays := ""
	if opts.AccessStays != nil {
		if stays, err = accessStays(ctx, store, opts.Access); err != nil {
			return storage.Result{}, err
		}
	}
	c.Parts = parts
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	for deadline := time.Now().Add(commitPatience); ; {
		result, err := store.Apply(ctx, storage.Request{Command: c})
		if err == nil {
			if stays != "" {
				opts.AccessStays(stays)
			}
			return result, nil
		}
		if model.CodeOf(err) != model.CodeUnavailable || time.Now().After(deadline) {
			return result, fmt.Errorf("commit the restore: %w", err)
		}
		select {
		case <-time.After(commitPause):
		case <-ctx.Done():
			return result, fmt.Errorf("commit the restore: %w", err)
		}
	}
}

// outcomeOf converts a staging error. It does not matter whether the part was stored: either way,
// nothing was restored.
func outcomeOf(err error) error {
	if known, ok := errors.AsType[*model.Error](err); ok && known.Code == model.CodeUnknownOutcome {
		return &model.Error{Code: model.CodeUnavailable, Message: known.Message + "; nothing was restored", Err: known}
	}
	return err
}
