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
	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Request asks to publish a file, or to remove a publication. A publication is a named, versioned file of objects, such
// as a price list, that is delivered to a deployment's sites.
type Request struct {
	Archive    *backup.Archive
	Deployment *model.Deployment
	// Name is the publication's name, and Selector is a label selector for its sites. If Selector is empty, an existing
	// publication keeps its selector, so that a forgotten flag doesn't send the file to more sites.
	Name, Selector string
	// AllSites clears the selector. MaxChange has texts such as price=30% and discount=any, which Check turns into limits.
	AllSites, DryRun bool
	MaxChange        []string
	limits           map[string]float64
	// AllowedMistakes lists the suspected mistakes that the caller has confirmed as intended. They don't cause a
	// refusal.
	AllowedMistakes model.Allowed
	// CallerName is recorded as the publisher in the version history.
	CallerName string
	// ID is the id of the HTTP request. Apply commits a change with the caller's permissions, and Warn sends the caller
	// a warning.
	ID    string
	Apply func(storage.PutPublications) error
	Warn  func(text string)
}

var validName = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,62}$`)

const maxSelector = 1000

// Check validates everything in a publish request that does not depend on the file. It also normalizes the selector,
// and parses MaxChange.
func (rq *Request) Check() error {
	selector, err := labels.Parse(rq.Selector)
	switch {
	case !validName.MatchString(rq.Name):
		return model.Errorf(model.CodeInvalid, "the name of a publication has up to 63 characters of a-z0-9._- and begins with a letter or a digit")
	case len(rq.Selector) > maxSelector:
		return model.Errorf(model.CodeInvalid, "the selector has more than %d bytes", maxSelector)
	case err != nil:
		return model.Errorf(model.CodeInvalid, "selector: %v", err)
	case rq.AllSites && rq.Selector != "":
		return model.Errorf(model.CodeInvalid, "give either a selector or all_clusters")
	case len(rq.MaxChange) > maxEntryNames:
		return model.Errorf(model.CodeInvalid, "--max-change may name up to %d entries", maxEntryNames)
	case rq.Deployment.DeletionRequestedAt != nil:
		return model.Errorf(model.CodeConflict, "the deployment is being deleted")
	case rq.Deployment.VolumeClaim == "":
		return model.Errorf(model.CodeConflict, "a publication needs a class on a volume, and the deployment has no volume so far; for objects in memory, use oprc-pm objects import")
	case rq.Archive.CheckConfigured() != nil:
		return model.Errorf(model.CodeFailedPrecondition, "the file is kept where the backups are, and the nodes have no destination; an operator must set backup.s3 or backup.directory")
	}
	requirements, _ := selector.Requirements()
	for _, r := range requirements {
		if r.Values().Has("") { // tier!= would match all sites
			return model.Errorf(model.CodeInvalid, "the selector has no value for %s (is a variable not set?)", r.Key())
		}
	}
	rq.Selector = selector.String()
	rq.limits, err = parseLimits(rq.MaxChange)
	return err
}

// Publish makes a user's file the next version of a publication, after Request.Check. It holds the whole file in memory.
func (s *State) Publish(ctx context.Context, rq *Request, text io.Reader) (none model.PublishResult, _ error) {
	if s.find(rq.Name) == nil && len(s.record.All) >= model.MaxPublications {
		return none, model.Errorf(model.CodeConflict, "the deployment has %d publications, which is the limit; remove one, or join their files", model.MaxPublications)
	}
	f, err := readFile(model.NewTextReader(text), rq.Deployment)
	if err != nil {
		return none, err
	}
	return s.publish(ctx, rq, f, 0)
}

// review compares a file with the previous version, former, which may be nil, and sets the version history of p. It
// returns an error if it suspects a mistake that the request does not allow.
func (s *State) review(ctx context.Context, rq *Request, f *file, p, former *storage.Publication, returnsTo uint64) (model.PublishResult, error) {
	view := s.compare(ctx, rq, f, former)
	view.addNew()
	if err := view.checkLimits(); err != nil {
		return model.PublishResult{}, err
	}
	var kept []storage.PublishedVersion
	if former != nil {
		kept = former.Kept()
		kept[len(kept)-1].Zeros = view.zeros()
	}
	if former != nil && returnsTo == 0 {
		view.excuse(ctx, rq, former, kept)
	}
	result := view.finish()
	mistakes, warnings := s.checkSites(rq, p, former)
	result.Warnings = warnings
	// Don't report suspicious values in an undo or in an unchanged file, because the user has published those values
	// before.
	if returnsTo == 0 && result.New+result.Changed+result.Dropped > 0 {
		mistakes = append(mistakes, view.mistakes...)
	}
	if err := rq.AllowedMistakes.Refuse(model.CodeInvalid, mistakes...); err != nil {
		return model.PublishResult{}, err
	}
	own := p.Kept()[0]
	own.PublishedBy, own.ReturnsTo = rq.CallerName, returnsTo
	own.New, own.Changed = result.New, result.Changed
	own.Dropped = result.Dropped
	p.Versions = withVersion(kept, own)
	return result, nil
}

// publish makes a file the next version. For an undo, returnsTo is the version that it returns to; otherwise it is 0.
func (s *State) publish(ctx context.Context, rq *Request, f *file, returnsTo uint64) (none model.PublishResult, _ error) {
	former, next := s.find(rq.Name), s.without(rq.Name)
	p := storage.Publication{
		Publication: model.Publication{Name: rq.Name, Version: 1, Objects: len(f.lines), Selector: rq.Selector, PublishedAt: time.Now().UTC()},
		Stamp:       next.record.Stamp, Restored: s.restored,
	}
	if former != nil {
		p.Version = former.Version + 1
	}
	if former != nil && !rq.AllSites {
		p.Selector = cmp.Or(p.Selector, former.Selector)
	}
	result, err := s.review(ctx, rq, f, &p, former, returnsTo)
	if err != nil {
		return none, err
	}
	if former != nil && result.New+result.Changed+result.Dropped == 0 && p.Selector == former.Selector && !s.needsNewVersion(former) {
		result.Unchanged, result.PublicationStatus = true, s.status(former, f)
		result.History = former.History()
		return result, nil
	}
	if p.Shares, err = next.sharing(ctx, rq, f, former); err != nil {
		return none, err
	}
	for _, at := range s.sites {
		// Two publications overlap at a site if they share object ids and both match the site. Refuse only new
		// overlaps: a site that already has one must not block the new version for all other sites.
		if rival := next.overlappingAt(&p, at); rival != "" && (former == nil || s.overlappingAt(former, at) == "") {
			return none, model.Errorf(model.CodeConflict, "publication %s has some of the same ids, and also goes to %s; remove those ids from one file, or choose other sites with a selector", rival, at.Cluster)
		}
	}
	result.PublicationStatus = next.status(&p, nil)
	result.History = p.History()
	if rq.DryRun {
		return result, nil
	}
	return result, next.add(ctx, rq, &p, f)
}

// needsNewVersion reports whether p can no longer be delivered to some site, so that even an unchanged file must be
// published as a new version. That happens after the control plane was restored from a backup: p is then suspended
// because it may be outdated, or a site has seen a later version than the restored state knows.
func (s *State) needsNewVersion(p *storage.Publication) bool {
	return s.isSuspended(p) || slices.ContainsFunc(s.sites, func(at *site) bool { return at.ledger.HighestStamp > s.record.Stamp || at.isAhead(p) })
}

// read visits the objects of a stored publication.
func (rq *Request) read(ctx context.Context, p *storage.Publication, visit func(model.Object)) error {
	return rq.Archive.ReadPublicationFile(ctx, rq.Deployment.Key, p, func(export io.Reader) error {
		_, err := objects.WriteInBatches(export, func(batch []model.Object, _ objects.Digest) (none model.ImportResult, _ error) {
			for _, o := range batch {
				visit(o)
			}
			return none, nil
		})
		return err
	})
}

// sharing returns the stamps (version timestamps) of the other publications that have an object id in common with f.
//
// If another publication is suspended after a restore of the control plane, or its stored file is lost, its ids are
// compared only when it is published again. Until then, a publication with a lost file counts as sharing ids with f if
// it shared some with former, the version that f replaces. former may be nil.
func (s *State) sharing(ctx context.Context, rq *Request, f *file, former *storage.Publication) (stamps []int64, _ error) {
	for _, other := range s.record.All {
		if s.isSuspended(&other) {
			continue
		}
		isShared := false
		if err := rq.read(ctx, &other, func(o model.Object) {
			_, isCommon := f.find(o)
			isShared = isShared || isCommon
		}); err != nil {
			if !rq.Archive.IsPublicationFileLost(ctx, s.key, &other) {
				return nil, model.Errorf(model.CodeConflict, "the ids must be compared with those of the other publications, unless you remove these: %s", backup.ViewerMessage(err))
			}
			rq.Warn("the ids were not compared with all other publications: " + backup.ViewerMessage(err))
			isShared = former != nil && shareIDs(former, &other)
		}
		if isShared {
			stamps = append(stamps, other.Stamp)
		}
	}
	return stamps, nil
}

// without returns a copy of the state that lacks the named publication. The copy has a higher stamp, the timestamp that
// orders all changes to a deployment's publications.
func (s *State) without(name string) *State {
	next := *s
	next.record.Stamp = max(s.record.Stamp+1, time.Now().UnixMilli())
	next.record.All = slices.DeleteFunc(slices.Clone(s.record.All), func(p storage.Publication) bool { return p.Name == name })
	return &next
}

// add stores the file of a new version, and then commits the deployment's record of its publications. In this order,
// the record never refers to a missing file.
func (s *State) add(ctx context.Context, rq *Request, p *storage.Publication, f *file) error {
	packed, err := f.pack(s.key)
	if err != nil {
		return err
	}
	own := &p.Versions[len(p.Versions)-1]
	p.Sum = sumOf(packed)
	own.Sum = p.Sum
	if err := rq.Archive.PutPublicationFile(ctx, s.key, p, packed, rq.Warn); err != nil {
		return err
	}
	s.record.All = append(s.record.All, *p)
	slices.SortFunc(s.record.All, func(a, b storage.Publication) int { return strings.Compare(a.Name, b.Name) })
	message := fmt.Sprintf("version %d of %s was published, with %s", p.Version, p.Name, model.Counted(p.Objects, "object"))
	if own.ReturnsTo != 0 {
		message += fmt.Sprintf("; it returns to version %d", own.ReturnsTo)
	}
	return s.commit(ctx, rq, model.ReasonObjectsPublished, message)
}

// sumOf returns the checksum of a compressed file, as it is stored in storage.Publication.Sum.
func sumOf(packed []byte) string { return fmt.Sprintf("%x", sha256.Sum256(packed)) }

// Remove removes the publication that rq names, and returns its description. That ends its deliveries and deletes its
// stored files.
func (s *State) Remove(ctx context.Context, rq *Request) (model.Publication, error) {
	p := s.find(rq.Name)
	if p == nil {
		return model.Publication{}, errNoPublication(rq.Name)
	}
	return p.Publication, s.without(p.Name).commit(ctx, rq, model.ReasonPublicationRemoved, "publication "+p.Name+" was removed; its objects stay at the sites")
}

func errNoPublication(name string) error {
	return model.Errorf(model.CodeNotFound, "the deployment has no publication %.100q", name)
}

// commit stores the changed publications with an event, and deletes the files of versions that are no longer kept. It
// first reads the deployment's record of publications again. Running imports of objects keep their leases in the same
// record, and may have renewed them since the state was read.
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
			rq.Archive.PrunePublicationFiles(ctx, s.key, rq.Name, s.record.Stamp, s.find(rq.Name))
		}
		if model.CodeOf(err) != model.CodeConflict || attempt == attempts {
			return err
		}
	}
}
