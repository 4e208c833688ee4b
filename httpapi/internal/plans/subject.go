package plans

import (
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// ErrNoPlans returns the error of a node that was given no planner.
func ErrNoPlans() error {
	return model.Errorf(model.CodeUnavailable, "this node cannot make plans")
}

// What a write would do to a document.
const (
	WouldCreate  = "create"
	WouldUpdate  = "update"
	WouldNothing = "nothing"
	// wouldRoll means that the deployment is unchanged, but its units change.
	wouldRoll = "roll"
)

// MaxPackagePlans limits how many deployments the dry run of a package plans.
const MaxPackagePlans = 500

// Subject is a deployment to plan, as it is stored or as it would be stored, with its package, its revisions and its
// units.
type Subject struct {
	Deployment model.Deployment
	// pkg is the deployment's package. It may lack the classes and functions that only other deployments use.
	pkg model.Package
	// history holds the deployment's revisions. NewestRevision is the newest of them, or nil if there is none.
	history        rollout.History
	NewestRevision *model.Revision
	// RecordedUnits holds the deployment's stored unit records.
	RecordedUnits []model.UnitStatus
	// Would is what the write would do to the deployment: WouldCreate, WouldUpdate or WouldNothing.
	Would string
	// LoseObjectsHint tells the user how to allow the loss of objects for a change that is not stored yet. It is empty
	// for a stored change.
	LoseObjectsHint string
	// OtherMembers holds the other members of the deployment's group (deployments that share one rollout), sorted by
	// key.
	OtherMembers []Subject
	// providers are the deployments of the packages whose versions the deployment constrains.
	providers []Subject
	// shared is the cache of the deployment's group. It is set only for a member of a group that was read by a
	// SubjectReader.
	shared *groupCache
}

// ReadSubject reads everything that is needed to plan a deployment, including the other members of its group.
func ReadSubject(r storage.Reader, key string) (Subject, error) {
	s, err := readAlone(r, key)
	if err != nil || s.Deployment.Group() == "" {
		return s, err
	}
	members, err := storage.DecodeGroup(r, s.Deployment.PackageName, s.Deployment.Group())
	for i := 0; i < len(members) && err == nil; i++ {
		if members[i].Key != key {
			var other Subject
			other, err = readAlone(r, members[i].Key)
			s.OtherMembers = append(s.OtherMembers, other)
		}
	}
	return s, err
}

// SubjectReader reads deployments to plan from one view of the store, so that each member of a group is read and
// planned only once. The documents in its results must not be changed, and the results must be used by one goroutine.
type SubjectReader struct {
	r storage.Reader
	// members holds all members of the groups that have been read so far, by key.
	members map[string]Subject
}

// NewSubjectReader returns a SubjectReader that reads from r.
func NewSubjectReader(r storage.Reader) SubjectReader { return SubjectReader{r, map[string]Subject{}} }

// Read is like ReadSubject, but reads the members of a group only once.
func (all SubjectReader) Read(key string) (Subject, error) {
	if s, known := all.members[key]; known {
		return s, nil
	}
	s, err := ReadSubject(all.r, key)
	if err != nil || len(s.OtherMembers) == 0 {
		return s, err
	}
	members, shared := slices.Concat(s.OtherMembers, []Subject{s}), &groupCache{drafts: map[string]draft{}}
	slices.SortFunc(members, func(a, b Subject) int { return strings.Compare(a.Deployment.Key, b.Deployment.Key) })
	for i := range members {
		members[i].OtherMembers, members[i].shared = nil, shared
	}
	for i, member := range members {
		member.OtherMembers = slices.Concat(members[:i], members[i+1:])
		all.members[member.Deployment.Key] = member
	}
	return all.members[key], nil
}

// readAlone is like ReadSubject, but does not read the other members of the deployment's group.
func readAlone(r storage.Reader, key string) (Subject, error) {
	s, err := readOwn(r, key)
	if err != nil {
		return s, err
	}
	err = s.readProviders(r)
	return s, err
}

// readOwn reads what is stored about one deployment, and its package.
func readOwn(r storage.Reader, key string) (Subject, error) {
	var s Subject
	d, err := web.ExistingDeployment(r, key)
	if err != nil {
		return s, err
	}
	pkg, err := storage.DecodePackageFor(r, &d)
	if err != nil {
		return s, err
	}
	s.Deployment = d
	if pkg != nil {
		s.pkg = *pkg
	}
	if s.history, err = readHistory(r, &d); err != nil {
		return s, err
	}
	s.NewestRevision = s.history.Find(d.Revision)
	s.RecordedUnits, err = storage.DecodeUnits(r, key)
	return s, err
}

func readHistory(r storage.Reader, d *model.Deployment) (rollout.History, error) {
	if d.Revision == 0 {
		return nil, nil
	}
	return storage.DecodeRevisions(r, d.Key)
}
