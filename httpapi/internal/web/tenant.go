package web

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// A tenant is a caller who has rights in only some projects. A tenant reads through a tenantReader, which hides the
// documents of all other projects, and the store limits a tenant's changes to the tenant's projects when it commits
// them. A caller who may read all projects gets the unfiltered reader. A tenant may call only the routes that are
// marked ForTenants.

// AllowedInAnyProject reports whether a caller may do something in at least one project.
func AllowedInAnyProject(c *identity.Caller, resource access.Resource, verb access.Verb) bool {
	for _, rights := range c.Projects {
		if rights.Has(resource, verb) {
			return true
		}
	}
	return false
}

// mayCall reports whether a caller may call an operation at all.
func mayCall(c *identity.Caller, r *ServedRoute) bool {
	if c.Rights.Has(r.Resource, r.Verb) {
		return true
	}
	// A tenant needs no particular right for an operation that concerns no project's documents, because such an
	// operation shows tenants only information about themselves.
	return r.Has(ForTenants) && (AllowedInAnyProject(c, r.Resource, r.Verb) || r.Scope == access.ScopeGlobal && len(c.Projects) > 0)
}

// IsTenant reports whether a caller sees only some projects.
func (n *Node) IsTenant(c *identity.Caller) bool {
	return c != nil && n.Config.Auth.RequiresRemoteCredentials() && !c.Rights.Has(access.Deployments, access.Read)
}

// VisibleTo returns a reader that shows only the part of r that the caller may read.
func (n *Node) VisibleTo(r storage.Reader, c *identity.Caller) storage.Reader {
	if !n.IsTenant(c) {
		return r
	}
	return &tenantReader{all: r, projects: c.Projects}
}

// SeesProject reports whether a caller with the given rights per project may read a project; "" means the default
// project.
func SeesProject(projects map[string]access.Set, project string) bool {
	if project == model.SharedProject {
		return len(projects) > 0
	}
	project = cmp.Or(project, model.DefaultProject)
	return projects[project].Has(access.Deployments, access.Read)
}

// sees reports whether a caller may see a change.
func (n *Node) sees(c *identity.Caller, e storage.Event) bool {
	if !n.IsTenant(c) {
		return true
	}
	if e.MovedTo != "" && SeesProject(c.Projects, e.MovedTo) {
		return false
	}
	switch e.Kind {
	case storage.KindCluster, storage.KindClusterHealth:
		return true
	case storage.KindEvent:
		return SeesProject(c.Projects, e.Project) && (e.Document == nil || aboutDocument(e.Document))
	case storage.KindPackage, storage.KindDeployment, storage.KindRuntimeState, storage.KindUnit, storage.KindRevision:
		return SeesProject(c.Projects, e.Project)
	}
	return false
}

// aboutDocument reports whether a stored event concerns an object in a project. Events about
// clusters and nodes require the right to read everything, because they may name other tenants'
// deployments.
func aboutDocument(event []byte) bool {
	return bytes.Contains(event, []byte(`,"kind":"`+model.EventAboutDeployment+`",`)) || bytes.Contains(event, []byte(`,"kind":"`+model.EventAboutPackage+`",`))
}

// tenantReader shows the objects in some projects, and those that belong to no project.
type tenantReader struct {
	all      storage.Reader
	projects map[string]access.Set
	// owner is the key of the deployment that the method owns checked last, and owned is true if the tenant may see
	// that deployment. Together they cache the last result of owns.
	owner string
	owned bool
}

// Get implements storage.Reader.
func (t *tenantReader) Get(key []byte) ([]byte, error) {
	value, err := t.all.Get(key)
	if err != nil || value == nil {
		return nil, err
	}
	if shown, err := t.shows(string(key), value); err != nil || !shown {
		return nil, err
	}
	return value, nil
}

// Scan implements storage.Reader.
func (t *tenantReader) Scan(start, end []byte, fn func(key, value []byte) (bool, error)) error {
	return t.all.Scan(start, end, func(key, value []byte) (bool, error) {
		if shown, err := t.shows(string(key), value); err != nil || !shown {
			return true, err
		}
		return fn(key, value)
	})
}

// shows reports whether the tenant may see a key of the store. A key whose prefix has no case in the switch below is
// hidden.
func (t *tenantReader) shows(key string, value []byte) (bool, error) {
	family, name, _ := strings.Cut(key, "/")
	switch family + "/" {
	case storage.PackagePrefix, storage.DeploymentPrefix, storage.RuntimeStatePrefix:
		return SeesProject(t.projects, storage.ProjectOf(value)), nil
	case storage.ScriptPrefix:
		// A script belongs to its package's project. Look at the package, because it may have moved to another project
		// since the script was stored.
		pkg, _, _ := strings.Cut(name, "/")
		document, err := t.all.Get(storage.PackageKey(pkg))
		if document == nil {
			document = value
		}
		return SeesProject(t.projects, storage.ProjectOf(document)), err
	case storage.VersionPrefix, storage.PrunedVersionPrefix:
		return t.showsPackageOf(name)
	case storage.UnitPrefix, storage.RevisionPrefix:
		return t.owns(name)
	case storage.StoredEventPrefix:
		return SeesProject(t.projects, storage.ProjectOfEvent(value)) && aboutDocument(value), nil
	case storage.ClusterPrefix, storage.ClusterHealthPrefix, "system/":
		return true, nil
	case "index/":
		return t.showsIndexed(key)
	case storage.AccessPrefix:
		// Tenants see their projects and the projects' resource usage, but not the grants and tokens.
		kind, project, _ := strings.Cut(name, "/")
		return (kind == "projects" || kind == "usage") && SeesProject(t.projects, project), nil
	}
	return false, nil
}

// showsPackageOf reports whether the tenant may see the package of a storage.VersionID.
func (t *tenantReader) showsPackageOf(id string) (bool, error) {
	pkg, _, _ := strings.Cut(id, "/")
	document, err := t.Get(storage.PackageKey(pkg))
	return document != nil, err
}

// owns reports whether the tenant may see the deployment whose key is the first segment of name.
func (t *tenantReader) owns(name string) (bool, error) {
	owner, _, _ := strings.Cut(name, "/")
	if owner == t.owner {
		return t.owned, nil
	}
	document, err := t.all.Get(storage.DeploymentKey(owner))
	if err != nil {
		return false, err
	}
	t.owner, t.owned = owner, document != nil && SeesProject(t.projects, storage.ProjectOf(document))
	return t.owned, nil
}

// showsIndexed reports whether an index key is visible, which it is if the document that it points to is visible.
func (t *tenantReader) showsIndexed(key string) (bool, error) {
	_, name, _ := strings.Cut(key, "\x00")
	in := func(x storage.Index) bool { return strings.HasPrefix(key, string(x)) }
	switch {
	case in(storage.ByPackage), in(storage.ByEnvironment), in(storage.ByCluster), in(storage.ByPin):
		return t.owns(name)
	case in(storage.ByVersionDependency):
		return t.showsPackageOf(name)
	case in(storage.ByTag), in(storage.ByDependency):
		document, err := t.Get(storage.PackageKey(name))
		return document != nil, err
	case in(storage.ByEventSubject):
		document, err := t.Get([]byte(storage.StoredEventPrefix + name))
		return document != nil, err
	}
	return false, nil
}

// HeaderProject names the project for new objects, and limits changes to that project.
const HeaderProject = "X-Oprc-Project"

// ProjectLimit returns the comma-separated list of the projects in which a command may change documents, or "" for no
// limit. New documents go into the first project of the list; if the list begins with a comma, the command may create
// nothing. The result is meant for storage.From.Projects.
func (rq Request) ProjectLimit(cmd storage.Command) (string, error) {
	switch cmd := cmd.(type) {
	case storage.PutPackage, storage.PutVersion, storage.DeletePackage, storage.PutDeployment, storage.DeleteDeployment, storage.UpdateRuntimeState, storage.PutScript, storage.Together:
	case storage.PutAccess:
		if slices.ContainsFunc(cmd.Records, storage.AccessRecord.IsProject) {
			return model.DefaultProject, nil // this requires every node to support projects
		}
		return "", nil
	case storage.DeleteAccess:
		if slices.ContainsFunc(cmd.Keys, func(key string) bool { _, is := storage.ProjectOfRecord(key); return is }) {
			return model.DefaultProject, nil
		}
		return "", nil
	default:
		return "", nil
	}
	wanted := string(rq.Ctx.Request.Header.Peek(HeaderProject))
	if wanted != "" && !model.ValidProject(wanted) {
		return "", InvalidField(HeaderProject, "header %s must be the name of a project, not %q", HeaderProject, Printable([]byte(wanted)))
	}
	caller := CallerOf(rq.Ctx)
	if AuthMode(rq) != config.AuthEnforce || caller == nil || caller.Rights.Has(access.Packages, access.Write) {
		return wanted, nil
	}
	var writable []string
	for _, project := range slices.Sorted(maps.Keys(caller.Projects)) {
		if caller.Projects[project].Has(access.Packages, access.Write) {
			writable = append(writable, project)
		}
	}
	switch {
	case wanted != "" && slices.Contains(writable, wanted), len(writable) == 1 && wanted == "":
		return cmp.Or(wanted, writable[0]), nil
	case wanted != "" || len(writable) == 0:
		return "", model.Errorf(model.CodeForbidden, "this needs the role %s in the project, and %s does not have it", model.RoleDeveloper, caller.Principal)
	}
	return "," + strings.Join(writable, ","), nil
}

// WrongProjectError returns the error for a command that the store refused because it changes a document in a project
// where the request may change nothing. If the caller may not even read the document, the error says that the document
// does not exist or, for a creation, only that its name is taken.
func (rq Request) WrongProjectError(cmd storage.Command) error {
	commands := []storage.Command{cmd}
	if together, ok := cmd.(storage.Together); ok {
		commands = together.Commands
	}
	for _, command := range commands {
		var kind, prefix string
		makes := true
		switch c := command.(type) {
		case storage.PutPackage:
			kind, prefix, makes = "package", storage.PackagePrefix, c.Mode != storage.Update
		case storage.DeletePackage:
			kind, prefix, makes = "package", storage.PackagePrefix, false
		case storage.PutDeployment:
			kind, prefix, makes = "deployment", storage.DeploymentPrefix, c.Mode != storage.Update
		case storage.DeleteDeployment:
			kind, prefix, makes = "deployment", storage.DeploymentPrefix, false
		case storage.UpdateRuntimeState:
			kind, prefix = "runtime state", storage.RuntimeStatePrefix
		case storage.PutScript, storage.PutVersion:
			kind, prefix = "package", storage.PackagePrefix
		}
		name := DocumentNameOf(command)
		var readable, theirs bool
		var project string
		_, err := rq.Node.Store.View(rq.Node.Base, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) error {
			document, err := r.Get([]byte(prefix + name))
			if err != nil || document == nil {
				return err
			}
			project = storage.ProjectOf(document)
			limit, err := rq.ProjectLimit(command)
			readable, theirs = !rq.Node.IsTenant(CallerOf(rq.Ctx)) || SeesProject(CallerOf(rq.Ctx).Projects, project), !storage.InProjects(limit, project)
			return err
		})
		refuse := func(code model.Code, format string, args ...any) error {
			return &model.Error{Code: code, Document: kind + "/" + name, Message: model.About(kind, name) + " " + fmt.Sprintf(format, args...)}
		}
		switch wanted := rq.Ctx.Request.Header.Peek(HeaderProject); {
		case err != nil:
			return err
		case !theirs:
			continue
		case readable && len(wanted) > 0:
			return refuse(model.CodeForbidden, "is in a project that this request may not change: it is in %s, and the request is limited to %s by --project, OPRC_PROJECT or the header %s", cmp.Or(project, model.DefaultProject), wanted, HeaderProject)
		case readable:
			return refuse(model.CodeForbidden, "is in a project that this request may not change: that needs the role %s there", model.RoleDeveloper)
		case makes:
			return refuse(model.CodeConflict, "cannot be created: the name is taken")
		}
		return refuse(model.CodeNotFound, "does not exist")
	}
	return model.Errorf(model.CodeConflict, "another request changed this at the same time; nothing was changed: try again")
}

// VisibleUnits returns the set of units that a tenant may see. Each unit is in the set under its own id, and also under
// the id that its CRM uses. The set is nil if the caller may see all units.
func (rq Request) VisibleUnits() (map[string]bool, error) {
	if !rq.Node.IsTenant(CallerOf(rq.Ctx)) {
		return nil, nil
	}
	units := map[string]bool{}
	_, err := rq.View(storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) error {
		return storage.ScanPrefix(r, []byte(storage.UnitPrefix), func(_, record []byte) (bool, error) {
			unit, err := model.ParseUnit(record)
			units[unit.ID] = true
			if unit.CRMID != "" {
				units[unit.CRMID] = true
			}
			return true, err
		})
	})
	return units, err
}

// RequireVisibleUnit returns a not_found error if the caller may not see the unit with this id.
func (rq Request) RequireVisibleUnit(id string) error {
	units, err := rq.VisibleUnits()
	if err == nil && units != nil && !units[id] {
		err = model.Errorf(model.CodeNotFound, "there is no unit %q", id)
	}
	return err
}
