package publications

import (
	"context"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// This file reads the earlier versions of a publication, so that a preview can compare a new file with them.

// compare compares f with the previous version, former, which may be nil. If some site lacks that version, compare also
// copies the version's null entries into f.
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
	// Don't refuse the file of a suspended publication, because only a new version can end the suspension.
	if !s.isSuspended(former) && !s.isSameFile(f, former) {
		view.note(model.MistakeUncompared, rq.Name, "the file of the former version cannot be read, so this one cannot be checked against it")
	}
	return view
}

// excuse accepts those large changes of numbers that the version history makes plausible. The last version in kept must
// already have its counts of zero values.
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
