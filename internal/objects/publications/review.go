package publications

import (
	"context"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// This file reads the earlier versions of a publication (a named file of objects that is delivered to sites), so that a
// new file can be compared with them. The type preview holds the result.

// compare compares f with the previous version, former, which may be nil. If some site has not received that version,
// compare also copies the version's null entries into f, so that they still erase the old values at that site.
func (s *State) compare(ctx context.Context, rq *Request, f *file, former *storage.Publication) *preview {
	if former == nil {
		return newPreview(rq, f, false)
	}
	isLacking := len(s.status(former, nil).Lacking) > 0 || len(s.trialOf(former, former).left) > 0
	view, base := newPreview(rq, f, isLacking), former
	if s.isSuspended(former) { // the sites probably have a version that the restored state does not know
		base = rq.Archive.NewestPublicationFile(ctx, s.key, former)
	}
	if rq.read(ctx, base, view.addFormer) == nil {
		return view
	}
	const text = "the file of the former version cannot be read, so all objects count as new"
	rq.Warn(text)
	view = newPreview(rq, f, false)
	// Count the unreadable previous version as a mistake, unless f is identical to it or the publication is suspended.
	// A restore of the control plane suspends its deliveries, and only a new version can resume them, so f must not be
	// refused then.
	if !s.isSuspended(former) && !s.isSameFile(f, former) {
		view.note(model.MistakeUncompared, rq.Name, "the file of the former version cannot be read, so this one cannot be checked against it")
	}
	return view
}

// excuse accepts large changes of numbers if the earlier versions, in kept, make them plausible. The caller must
// already have set the field Zeros of the last version in kept.
func (p *preview) excuse(ctx context.Context, rq *Request, former *storage.Publication, kept []storage.PublishedVersion) {
	p.excuseZeros(kept)
	// If the last version is an undo, the version before it was wrong, so returning to that version's values is still
	// suspicious.
	if last := len(kept) - 1; last > 0 && kept[last].ReturnsTo == 0 {
		p.excuseReturns(func(visit func(model.Object)) {
			_ = rq.read(ctx, former.At(kept[last-1]), visit) // without it, the refusal stays
		})
	}
}

// isSameFile reports whether f has the checksum of version p. It works even if the stored file of p is lost.
func (s *State) isSameFile(f *file, p *storage.Publication) bool {
	packed, err := f.pack(s.key)
	return err == nil && sumOf(packed) == p.Sum
}
