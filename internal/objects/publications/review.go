package publications

import (
	"context"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// This file gives a preview what it needs from the former versions.

// compare returns the preview of a file, which may get some nulls. former may be nil.
func (s *State) compare(ctx context.Context, rq *Request, f *file, former *storage.Publication) *preview {
	if former == nil {
		return newPreview(rq, f, false)
	}
	isLacking := len(s.status(former, nil).Lacking) > 0 || len(s.trialOf(former, former).left) > 0
	view, base := newPreview(rq, f, isLacking), former
	if s.isSuspended(former) { // the sites probably have a version that the restored state does not know
		base = rq.Archive.NewestPublished(ctx, s.key, former)
	}
	if rq.read(ctx, base, view.addFormer) == nil {
		return view
	}
	const text = "the file of the former version cannot be read, so all objects count as new"
	rq.Warn(text)
	view = newPreview(rq, f, false)
	// Only a new version can end a suspension.
	if !s.isSuspended(former) && !s.isSameFile(f, former) {
		view.note(model.MistakeUncompared, rq.Name, "the file of the former version cannot be read, so this one cannot be checked against it")
	}
	return view
}

// excuse drops the leaps that the history explains. kept has the zeros of the former version.
func (p *preview) excuse(ctx context.Context, rq *Request, former *storage.Publication, kept []storage.PublishedVersion) {
	p.excuseZeros(kept)
	// The version before an undo is the wrong one.
	if last := len(kept) - 1; last > 0 && kept[last].ReturnsTo == 0 {
		p.excuseReturns(func(visit func(model.Object)) {
			_ = rq.read(ctx, former.At(kept[last-1]), visit) // without it, the refusal stays
		})
	}
}

// isSameFile reports whether a file has the checksum of a version. That needs no stored file.
func (s *State) isSameFile(f *file, p *storage.Publication) bool {
	packed, err := f.pack(s.key)
	return err == nil && sumOf(packed) == p.Sum
}
