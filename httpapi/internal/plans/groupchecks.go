package plans

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

const (
	// MaxAtomicWriteBytes limits the total size of the documents in one command, because the log refuses an entry
	// larger than 1 MiB.
	MaxAtomicWriteBytes = 768 << 10
	// DocumentOverheadBytes estimates how many bytes the log stores with each document, besides the document's name.
	DocumentOverheadBytes = 256
)

// CheckGroups runs GroupProblems for a request, and adds the warnings to the response.
func CheckGroups(rq web.Request, set manifest.Set) error {
	var opts storage.ReadOptions
	if !slices.ContainsFunc(set.Deployments, func(d model.Deployment) bool { return d.Group() != "" }) {
		if len(set.Packages) == 0 {
			return nil
		}
		opts.Consistency = storage.Stale // most packages have no group, and their writes must not wait for the leader twice
	}
	var warnings []model.Problem
	_, err := rq.ViewWithoutHeaders(opts, func(r storage.Reader) (err error) {
		warnings, err = GroupProblems(rq.Node, r, set)
		return err
	})
	if err != nil && opts.Consistency == storage.Stale && model.CodeOf(err) != model.CodeInvalid {
		return nil // the write reports what is wrong with the store
	}
	for _, w := range warnings[:min(len(warnings), web.MaxWarnings)] {
		rq.Warn(w.Message)
	}
	return err
}

// GroupProblems checks the groups (deployments that share one rollout) that a set of documents changes, as they would
// be after the write. It refuses a group that could not be rolled back. It returns a warning for each group whose
// rollouts would be blocked because its members' settings conflict.
func GroupProblems(node *web.Node, r storage.Reader, set manifest.Set) (warnings []model.Problem, _ error) {
	touched := map[string]bool{}
	for i := range set.Packages {
		touched[set.Packages[i].Name] = true
	}
	for i := range set.Deployments {
		if d := &set.Deployments[i]; d.Group() != "" {
			touched[d.PackageName] = true
			if err := refuseJoin(r, d); err != nil {
				return nil, err
			}
		}
	}
	written := newWrittenSet(set)
	for _, pkg := range slices.Sorted(maps.Keys(touched)) {
		groups, err := written.groupsOf(r, pkg)
		if err != nil {
			return nil, err
		}
		for _, members := range groups {
			if err := written.refuseSize(r, members); err != nil {
				return nil, err
			}
			if text := groupConflictWarning(members); text != "" {
				warnings = append(warnings, model.Problem{Path: written.subjectOf(members), Message: text})
			}
		}
	}
	return warnings, nil
}

// refuseJoin refuses to add an existing deployment to a group, unless it already has placement.everywhere. Its last
// revision that passed a rollout, if there is one, must have that setting too, because the group's first revision is
// built from that revision of each member.
func refuseJoin(r storage.Reader, d *model.Deployment) error {
	stored, _, err := web.ReadDeployment(r, d.Key)
	if err != nil || stored.Revision == 0 || stored.Group() != "" {
		return err
	}
	history, err := readHistory(r, &stored)
	if good := history.Good(); err != nil || stored.Everywhere() && (good == nil || good.Deployment.Everywhere()) {
		return err
	}
	return web.InvalidField("deployment/"+d.Key+": rollout.group",
		"needs a deployment that already runs with placement.everywhere; first release it with that and without the group, and add the group when that rollout is complete")
}

// writtenSet holds the documents of a write, by name. members lists the written deployments that are in a group, by
// package.
type writtenSet struct {
	packages    map[string]*model.Package
	deployments map[string]bool
	members     map[string][]*model.Deployment
}

func newWrittenSet(set manifest.Set) writtenSet {
	w := writtenSet{map[string]*model.Package{}, map[string]bool{}, map[string][]*model.Deployment{}}
	for i := range set.Packages {
		w.packages[set.Packages[i].Name] = &set.Packages[i]
	}
	for i := range set.Deployments {
		d := &set.Deployments[i]
		if w.deployments[d.Key] = true; d.Group() != "" {
			w.members[d.PackageName] = append(w.members[d.PackageName], d)
		}
	}
	return w
}

func (w writtenSet) has(d *model.Deployment) bool { return w.deployments[d.Key] }

// groupsOf returns those groups of a package that the write affects. Each group is a list of its members, sorted by
// key.
func (w writtenSet) groupsOf(r storage.Reader, pkg string) (groups [][]*model.Deployment, _ error) {
	all := slices.Clone(w.members[pkg])
	err := storage.ByPackage.Scan(r, pkg, "", func(key string) (bool, error) {
		document, err := r.Get(storage.DeploymentKey(key))
		if err != nil || w.deployments[key] || !bytes.Contains(document, storage.GroupMark) {
			return err == nil, err
		}
		d, err := model.ParseDeployment(bytes.Clone(document))
		if d.Group() != "" {
			all = append(all, &d)
		}
		return err == nil, err
	})
	slices.SortFunc(all, func(a, b *model.Deployment) int { return strings.Compare(a.Key, b.Key) })
	byName := map[string][]*model.Deployment{}
	for _, d := range all {
		byName[d.Group()] = append(byName[d.Group()], d)
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		if w.packages[pkg] != nil || slices.ContainsFunc(byName[name], w.has) {
			groups = append(groups, byName[name])
		}
	}
	return groups, err
}

// subjectOf returns KIND/NAME of a written document that affects a group.
func (w writtenSet) subjectOf(members []*model.Deployment) string {
	if at := slices.IndexFunc(members, w.has); at >= 0 {
		return "deployment/" + members[at].Key
	}
	return "package/" + members[0].PackageName
}

// refuseSize refuses a group whose rollback would not fit into one write.
func (w writtenSet) refuseSize(r storage.Reader, members []*model.Deployment) error {
	field, name := w.subjectOf(members)+": rollout.group", members[0].Group()
	if len(members) > model.MaxGroupMembers {
		return web.InvalidField(field, "group %s would have %d members, and the limit is %d; move some to another group", name, len(members), model.MaxGroupMembers)
	}
	size := 0
	for _, d := range members {
		own, err := w.pinnedSize(r, *d)
		if err != nil {
			return err
		}
		size += own
	}
	if size > MaxAtomicWriteBytes {
		return web.InvalidField(field, "a rollback of group %s would store %d KiB with the classes and functions of its members, and the limit is %d KiB; "+
			"make those smaller, or move some members to another group", name, (size+1023)>>10, MaxAtomicWriteBytes>>10)
	}
	return nil
}

// pinnedSize returns how many bytes a rollback to this version of a deployment would store. A rollback copies the class
// and the functions from the package into the deployment's document.
func (w writtenSet) pinnedSize(r storage.Reader, d model.Deployment) (_ int, err error) {
	pkg := w.packages[d.PackageName]
	if pkg == nil {
		if pkg, err = storage.DecodePackageFor(r, &d); err != nil {
			return 0, err
		}
	}
	if pkg != nil {
		class, _ := d.ClassIn(pkg) // the write reports a missing class
		d.ChangeRollout(func(r *model.Rollout) { r.PinnedClass = new(class.Planned()) })
		if len(d.Functions) == 0 {
			d.Functions = pkg.FunctionsOf(d.ClassKey)
		}
	}
	document, err := model.EncodeDeployment(d)
	return len(document) + len(d.Key) + DocumentOverheadBytes, err
}

// groupConflictWarning says why the releases of a group with these members would be blocked, or returns "" if the
// members agree.
func groupConflictWarning(members []*model.Deployment) string {
	conflict := model.GroupConflict(members)
	if conflict == "" {
		return ""
	}
	return fmt.Sprintf("group %s holds its releases until its members agree: %s", members[0].Group(), conflict)
}
