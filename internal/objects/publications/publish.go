package publications

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/objectbackups"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Request asks to publish a file, or to remove a publication.
type Request struct {
	Archive    *objectbackups.Archive
	Deployment *model.Deployment
	// Selector may be empty. A publication that exists then keeps its own, so that a forgotten flag reaches no further site.
	Name, Selector string
	DryRun         bool
	// ID is that of the HTTP request. Apply commits a change with the caller's rights, and Warn tells the caller.
	ID    string
	Apply func(storage.PutPublications) error
	Warn  func(text string)
}

var validName = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,62}$`)

const maxSelector = 1000

// Check refuses a request to publish for all reasons that need no file. It also gives the selector its usual form.
func (rq *Request) Check() error {
	selector, err := labels.Parse(rq.Selector)
	switch {
	case !validName.MatchString(rq.Name):
		return model.Errorf(model.CodeInvalid, "the name of a publication has up to 63 characters of a-z0-9._- and begins with a letter or a digit")
	case len(rq.Selector) > maxSelector:
		return model.Errorf(model.CodeInvalid, "the selector has more than %d bytes", maxSelector)
	case err != nil:
		return model.Errorf(model.CodeInvalid, "selector: %v", err)
	case rq.Deployment.DeletionRequestedAt != nil:
		return model.Errorf(model.CodeConflict, "the deployment is being deleted")
	case rq.Deployment.VolumeClaim == "":
		return model.Errorf(model.CodeConflict, "a publication needs a class on a volume, and the deployment has no volume so far; for objects in memory, use oprc-pm objects import")
	case rq.Archive.Configured() != nil:
		return model.Errorf(model.CodeFailedPrecondition, "the file is kept where the backups are, and the nodes have no destination; an operator must set backup.s3 or backup.directory")
	}
	requirements, _ := selector.Requirements()
	for _, r := range requirements {
		if r.Values().Has("") { // tier!= would match all sites
			return model.Errorf(model.CodeInvalid, "the selector has no value for %s (is a variable not set?)", r.Key())
		}
	}
	rq.Selector = selector.String()
	return nil
}

// Publish makes a user's file the next version of a publication, after Request.Check. It holds the whole file in memory.
func (s *State) Publish(ctx context.Context, rq *Request, text io.Reader) (none model.PublishResult, _ error) {
	former := s.find(rq.Name)
	if former == nil && len(s.record.All) >= model.MaxPublications {
		return none, model.Errorf(model.CodeConflict, "the deployment has %d publications, which is the limit; remove one, or join their files", model.MaxPublications)
	}
	f, err := readFile(text, rq.Deployment)
	if err != nil {
		return none, err
	}
	next := s.without(rq.Name)
	p := storage.Publication{
		Publication: model.Publication{Name: rq.Name, Version: 1, Objects: len(f.lines), Selector: rq.Selector, PublishedAt: time.Now().UTC()},
		Stamp:       next.record.Stamp, Restored: s.restored,
	}
	if former != nil {
		p.Version, p.Selector = former.Version+1, cmp.Or(p.Selector, former.Selector)
	}
	result := s.compare(ctx, rq, f, &p, former)
	if former != nil {
		isHeld := s.isSuspended(former) || slices.ContainsFunc(s.sites, func(at *site) bool { return at.ledger.Fence > s.record.Stamp || at.isAhead(former) })
		if result.Unchanged = result.New+result.Changed+result.Dropped == 0 && p.Selector == former.Selector && !isHeld; result.Unchanged {
			result.PublicationStatus = s.status(former, f)
			return result, nil
		}
	}
	if p.Shares, err = next.sharing(ctx, rq, f, former); err != nil {
		return none, err
	}
	for _, at := range s.sites {
		// A site whose labels hold both already must not keep the new version from all others.
		if rival := next.rival(&p, at); rival != "" && (former == nil || s.rival(former, at) == "") {
			return none, model.Errorf(model.CodeConflict, "publication %s has some of the same ids, and also goes to %s; remove those ids from one file, or choose other sites with a selector", rival, at.Cluster)
		}
	}
	if result.PublicationStatus = next.status(&p, nil); rq.DryRun {
		return result, nil
	}
	return result, next.add(ctx, rq, &p, f)
}

// read visits the objects of a stored publication.
func (rq *Request) read(ctx context.Context, p *storage.Publication, visit func(model.Object)) error {
	return rq.Archive.ReadPublished(ctx, rq.Deployment.Key, p, func(export io.Reader) error {
		_, err := objects.Fill(export, func(batch []model.Object, _ objects.Digest) (none model.ImportResult, _ error) {
			for _, o := range batch {
				visit(o)
			}
			return none, nil
		})
		return err
	})
}

// compare says how the file of p differs from the former version, which may be nil.
func (s *State) compare(ctx context.Context, rq *Request, f *file, p, former *storage.Publication) model.PublishResult {
	view := newPreview(f)
	if former != nil && rq.read(ctx, former, view.addFormer) != nil {
		const text = "the file of the former version cannot be read, so all objects count as new"
		rq.Warn(text) // clients of release 0.12 read only this
		view = newPreview(f)
		view.warn(text)
	}
	if f.isExport {
		view.warn(`the file is an export, so each site would get one site's own values, such as its stock; keep only the entries to publish, as with jq -c 'select(.id) | .entries |= {price}'`)
	}
	if p.Selector != "" && s.status(p, nil).Sites == 0 {
		view.warn("the selector %s matches no site", p.Selector)
	}
	return view.finish(former == nil || len(s.status(former, nil).Lacking) == 0)
}

// sharing returns the stamps of the publications that have some id of a file. One that is suspended or lost is compared
// when it is published again. Until then, a lost one shares what it has shared with the former version, which may be nil.
func (s *State) sharing(ctx context.Context, rq *Request, f *file, former *storage.Publication) (stamps []int64, _ error) {
	for _, other := range s.record.All {
		if s.isSuspended(&other) {
			continue
		}
		isShared := false
		if err := rq.read(ctx, &other, func(o model.Object) {
			_, isCommon := slices.BinarySearchFunc(f.lines, line{collection: o.Collection, partition: o.Partition, id: o.ID}, byAddress)
			isShared = isShared || isCommon
		}); err != nil {
			if !rq.Archive.HasLostPublished(ctx, s.key, &other) {
				return nil, model.Errorf(model.CodeConflict, "the ids must be compared with those of the other publications, unless you remove these: %s", objectbackups.MessageOf(err))
			}
			rq.Warn("the ids were not compared with all other publications: " + objectbackups.MessageOf(err))
			isShared = former != nil && shareIDs(former, &other)
		}
		if isShared {
			stamps = append(stamps, other.Stamp)
		}
	}
	return stamps, nil
}

// without returns the next state, which lacks a publication.
func (s *State) without(name string) *State {
	next := *s
	next.record.Stamp = max(s.record.Stamp+1, time.Now().UnixMilli())
	next.record.All = slices.DeleteFunc(slices.Clone(s.record.All), func(p storage.Publication) bool { return p.Name == name })
	return &next
}

// add stores the file first, so that the record never names a file which is missing.
func (s *State) add(ctx context.Context, rq *Request, p *storage.Publication, f *file) error {
	packed, err := f.pack(s.key)
	if p.Sum = fmt.Sprintf("%x", sha256.Sum256(packed)); err != nil {
		return err
	}
	if err := rq.Archive.PutPublished(ctx, s.key, p, packed, rq.Warn); err != nil {
		return err
	}
	s.record.All = append(s.record.All, *p)
	slices.SortFunc(s.record.All, func(a, b storage.Publication) int { return strings.Compare(a.Name, b.Name) })
	return s.commit(ctx, rq, model.ReasonObjectsPublished, fmt.Sprintf("version %d of %s was published, with %s", p.Version, p.Name, model.Counted(p.Objects, "object")))
}

// Remove ends the deliveries of a publication, removes its file, and returns what it was.
func (s *State) Remove(ctx context.Context, rq *Request) (model.Publication, error) {
	p := s.find(rq.Name)
	if p == nil {
		return model.Publication{}, model.Errorf(model.CodeNotFound, "the deployment has no publication %.100q", rq.Name)
	}
	return p.Publication, s.without(p.Name).commit(ctx, rq, model.ReasonPublicationRemoved, "publication "+p.Name+" was removed; its objects stay at the sites")
}

// commit reads the record again, because imports may have renewed their leases in it while the file was checked.
func (s *State) commit(ctx context.Context, rq *Request, reason, message string) error {
	const attempts = 5
	event := model.Event{At: time.Now().UTC(), Type: model.EventNormal, Kind: model.EventAboutDeployment, Name: s.key, Reason: reason, Message: message, RequestID: rq.ID}
	for attempt := 1; ; attempt++ {
		record, err := readRecord(ctx, rq.Archive.Store, s.key)
		if err != nil || record.Stamp != s.readStamp {
			return cmp.Or(err, error(model.Errorf(model.CodeConflict, "another request has changed the publications meanwhile; try again")))
		}
		record.Stamp, record.All = s.record.Stamp, s.record.All
		command, err := record.Put(s.key, event)
		if err == nil {
			err = rq.Apply(command)
		}
		if err == nil {
			rq.Archive.PrunePublished(ctx, s.key, rq.Name, s.record.Stamp)
		}
		if model.CodeOf(err) != model.CodeConflict || attempt == attempts {
			return err
		}
	}
}
