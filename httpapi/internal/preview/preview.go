// Package preview lets a request confirm its dry run.
//
// A person confirms what a dry run has shown, and the state may change in between. An ETag can't guard that time: a
// package keeps its ETag when it is deployed, and that of a deployment changes with each status. So a dry run answers
// with a tag of what it has covered, and the real request sends that tag back.
package preview

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json/v2"
	"fmt"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
)

const header = "X-Oprc-Preview"

// IsSent reports whether the request sends the tag of a dry run.
func IsSent(rq web.Request) bool { return len(rq.Ctx.Request.Header.Peek(header)) > 0 }

// Check is called by a dry run and by its real request with the same values: all that a person's decision depends
// on, and no status that changes by itself. It sends their tag, and refuses a request that has brought another one.
func Check(rq web.Request, covered ...any) error {
	digest := sha256.New()
	if err := json.MarshalWrite(digest, covered, json.Deterministic(true)); err != nil {
		return fmt.Errorf("encode a preview: %w", err)
	}
	tag := hex.EncodeToString(digest.Sum(nil)[:16])
	if IsSent(rq) && string(rq.Ctx.Request.Header.Peek(header)) != tag {
		return ErrChanged()
	}
	if rq.Ctx.QueryArgs().Has("dry_run") {
		rq.Ctx.Response.Header.Set(header, tag)
	}
	return nil
}

// ErrChanged returns the refusal of a request whose dry run no longer holds.
func ErrChanged() error {
	return model.Errorf(model.CodeFailedPrecondition, "something changed since the preview, so nothing was stored; review the changes again").Because(model.ReasonPreviewChanged)
}

// IsLostRace reports whether a write has failed only because a document changed after the handler had read it, so that
// the handler may read it again and retry.
func IsLostRace(err error) bool {
	return model.CodeOf(err) == model.CodeFailedPrecondition && model.ReasonOf(err) != model.ReasonPreviewChanged
}

// Edition identifies what users have written into a document. Unlike the resource version, it ignores the status.
type Edition struct {
	Name       string
	Generation uint64
	// Created tells apart documents that had the same name one after the other.
	Created int64
}

// EditionOf returns the Edition of a document.
func EditionOf(name string, meta model.Meta) Edition {
	e := Edition{Name: name, Generation: meta.Generation}
	if meta.CreatedAt != nil {
		e.Created = meta.CreatedAt.UnixNano()
	}
	return e
}
