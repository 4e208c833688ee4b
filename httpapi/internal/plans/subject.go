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

// Subject is a deployment to plan, as it is stored or as it would be stored.
type Subject struct {
	Deployment model.Deployment
	// pkg may lack what concerns only other deployments.
	pkg model.Package
	// history holds the deployment's revisions. Before is the newest, or nil if it has none.
	history rollout.History
	Before  *model.Revision
	// Have lists the recorded units.
	Have []model.UnitStatus
	Would  string
	// Lose is the hint on how to allow the loss of objects for a change that is not stored yet. It
	// is empty for a stored change.
	Lose string
	// Others are the other members of the deployment's group, sorted by key.
	Others []Subject
	// shared is set for a member of a group that Subjects has read.
	shared *groupWork
}

// ReadSubject reads what the plan of a deployment is made from.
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
			s.Others = append(s.Others, other)
		}
	}
	return s, err
}

// Subjects reads subjects from one view, so that each member of a group is read and planned only once. Its subjects must
// keep their documents, and must be used by one goroutine.
type Subjects struct {
	r storage.Reader
	// members holds all members of the groups so far, by key.
	members map[string]Subject
}

// NewSubjects returns a Subjects that reads from r.
func NewSubjects(r storage.Reader) Subjects { return Subjects{r, map[string]Subject{}} }

// Read is like ReadSubject.
func (all Subjects) Read(key string) (Subject, error) {
	if s, known := all.members[key]; known {
		return s, nil
	}
	s, err := ReadSubject(all.r, key)
	if err != nil || len(s.Others) == 0 {
		return s, err
	}
	members, shared := slices.Concat(s.Others, []Subject{s}), &groupWork{drafts: map[string]draft{}}
	slices.SortFunc(members, func(a, b Subject) int { return strings.Compare(a.Deployment.Key, b.Deployment.Key) })
	for i := range members {
		members[i].Others, members[i].shared = nil, shared
	}
	for i, member := range members {
		member.Others = slices.Concat(members[:i], members[i+1:])
		all.members[member.Deployment.Key] = member
	}
	return all.members[key], nil
}

// readAlone is ReadSubject without Others.
func readAlone(r storage.Reader, key string) (Subject, error) {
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
	s.Before = s.history.Find(d.Revision)
	s.Have, err = storage.DecodeUnits(r, key)
	return s, err
}

func readHistory(r storage.Reader, d *model.Deployment) (rollout.History, error) {
	if d.Revision == 0 {
		return nil, nil
	}
	return storage.DecodeRevisions(r, d.Key)
}
