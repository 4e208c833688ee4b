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
	next, result := s.without(rq.Name), model.PublishResult{New: len(f.lines)}
	p := storage.Publication{
		Publication: model.Publication{Name: rq.Name, Version: 1, Objects: len(f.lines), Selector: rq.Selector, PublishedAt: time.Now().UTC()},
		Stamp:       next.record.Stamp, Restored: s.restored,
	}
	if former != nil {
		p.Version, p.Selector = former.Version+1, cmp.Or(p.Selector, former.Selector)
		if result, err = rq.compare(ctx, f, former); err != nil {
			rq.Warn("the file of the former version cannot be read, so all objects count as new")
		}
		isHeld := s.isSuspended(former) || slices.ContainsFunc(s.sites, func(at *site) bool { return at.ledger.Fence > s.record.Stamp || at.isAhead(former) })
		if result.Unchanged = result.New+result.Changed+result.Dropped == 0 && p.Selector == former.Selector && !isHeld; result.Unchanged {
			result.PublicationStatus = s.status(former, f)
			return result, nil
		}
	}
	if p.Shares, err = next.sharing(ctx, rq, f); err != nil {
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

// compare counts all objects as new if it fails.
func (rq *Request) compare(ctx context.Context, f *file, other *storage.Publication) (result model.PublishResult, _ error) {
	if err := rq.Archive.ReadPublished(ctx, rq.Deployment.Key, other, func(export io.Reader) (err error) {
		result, err = f.compare(export)
		return err
	}); err != nil {
		return model.PublishResult{New: len(f.lines)}, err
	}
	return result, nil
}

// sharing returns the stamps of the publications that have some id of a file. A suspended one is compared when it is
// published again.
func (s *State) sharing(ctx context.Context, rq *Request, f *file) (stamps []int64, _ error) {
	for _, other := range s.record.All {
		if s.isSuspended(&other) {
			continue
		}
		result, err := rq.compare(ctx, f, &other)
		if err != nil {
			return nil, model.Errorf(model.CodeConflict, "the ids must be compared with those of the other publications, unless you remove these: %s", objectbackups.MessageOf(err))
		}
		if result.New < len(f.lines) {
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
	if err := rq.Archive.PutPublished(ctx, s.key, p, packed); err != nil {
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

func (s *State) commit(ctx context.Context, rq *Request, reason, message string) error {
	command, err := s.record.Put(model.Event{
		At: time.Now().UTC(), Type: model.EventNormal, Kind: model.EventAboutDeployment, Name: s.key, Reason: reason, Message: message, RequestID: rq.ID,
	})
	if err == nil {
		err = rq.Apply(command)
	}
	if err == nil {
		rq.Archive.PrunePublished(ctx, s.key, rq.Name, s.record.Stamp)
	}
	return err
}
