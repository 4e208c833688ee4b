package publications

import (
	"context"
	"slices"

	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// This file gives a preview what it needs from the former versions and from the sites.

// compare returns the preview of a file, which may get some nulls. former may be nil.
func (s *State) compare(ctx context.Context, rq *Request, f *file, former *storage.Publication) *preview {
	if former == nil {
		return newPreview(f, rq.limits, false)
	}
	view, base := newPreview(f, rq.limits, len(s.status(former, nil).Lacking) > 0), former
	if s.isSuspended(former) { // the sites probably have a version that the restored state does not know
		base = rq.Archive.NewestPublished(ctx, s.key, former)
	}
	if rq.read(ctx, base, view.addFormer) == nil {
		return view
	}
	const text = "the file of the former version cannot be read, so all objects count as new"
	rq.Warn(text) // clients of release 0.12 read only this
	view = newPreview(f, rq.limits, false)
	if !s.isSuspended(former) { // otherwise only this file can end the suspension
		view.warn(text)
	}
	return view
}

// excuse drops the leaps that the history explains. kept has the zeros of the former version.
func (p *preview) excuse(ctx context.Context, rq *Request, former *storage.Publication, kept []storage.PublishedVersion) {
	p.excuseZeros(kept)
	// The version before an undo is the wrong one.
	if last := len(kept) - 1; last > 0 && kept[last].ReturnsTo == 0 {
		p.excuseReturns(func(visit func(model.Object)) {
			_ = rq.read(ctx, former.At(kept[last-1]), visit) // without it, the warning stays
		})
	}
}

// judgeSites warns of a selector that reaches no site, or that ends the deliveries to some. former may be nil.
func (s *State) judgeSites(view *preview, p, former *storage.Publication) {
	if p.Selector != "" && !slices.ContainsFunc(s.sites, func(at *site) bool { return at.matches(p) }) {
		view.warn("the selector %s matches no site", p.Selector)
	}
	if former == nil || former.Selector == p.Selector {
		return
	}
	var left []string
	for _, at := range s.sites {
		if at.matches(former) && !at.matches(p) {
			left = append(left, at.Cluster)
		}
	}
	wayBack := "--all-clusters"
	if former.Selector != "" {
		wayBack = "-l " + shell.Quote(former.Selector)
	}
	if len(left) > 0 {
		view.warn("the selector %s leaves out %s, also in later versions without -l; to end a trial, publish with %s", p.Selector, model.NameList(left), wayBack)
	}
}
