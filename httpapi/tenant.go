package httpapi

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// A tenant is a caller who has rights in only some projects. A tenant reads through a reader that
// hides everything else, and a tenant's changes are limited to those projects at commit. A caller
// who may read all projects gets the unfiltered reader. A tenant may call only the routes that are
// marked forTenants.

// inSome reports whether a caller may do something in at least one project.
func inSome(c *identity.Caller, resource access.Resource, verb access.Verb) bool {
	for _, rights := range c.Projects {
		if rights.Has(resource, verb) {
			return true
		}
	}
	return false
}

// mayCall reports whether a caller may call an operation at all.
func mayCall(c *identity.Caller, r *servedRoute) bool {
	if c.Rights.Has(r.resource, r.verb) {
		return true
	}
	// Operations that concern no documents show tenants only information about themselves.
	return r.has(forTenants) && (inSome(c, r.resource, r.verb) || r.scope == access.Everywhere && len(c.Projects) > 0)
}

// isTenant reports whether a caller sees only some projects.
func (s *Server) isTenant(c *identity.Caller) bool {
	return c != nil && s.cfg.Auth == config.AuthEnforce && !c.Rights.Has(access.Deployments, access.Read)
}

// shown returns the part of a view that a caller may read.
func (s *Server) shown(r storage.Reader, c *identity.Caller) storage.Reader {
	if !s.isTenant(c) {
		return r
	}
	return &tenantReader{all: r, projects: c.Projects}
}

// seesProject reports whether rights in projects make a project visible; "" means the default
// project.
func seesProject(projects map[string]access.Set, project string) bool {
	if project == model.SharedProject {
		return len(projects) > 0
	}
	if project == "" {
		project = model.DefaultProject
	}
	return projects[project].Has(access.Deployments, access.Read)
}

// sees reports whether a caller may see a change.
func (s *Server) sees(c *identity.Caller, e storage.Event) bool {
	if !s.isTenant(c) {
		return true
	}
	if e.MovedTo != "" && seesProject(c.Projects, e.MovedTo) {
		return false
	}
	switch e.Kind {
	case storage.KindCluster, storage.KindClusterHealth:
		return true
	case storage.KindEvent:
		return seesProject(c.Projects, e.Project) && (e.Document == nil || aboutDocument(e.Document))
	case storage.KindPackage, storage.KindDeployment, storage.KindRuntimeState, storage.KindUnit, storage.KindRevision:
		return seesProject(c.Projects, e.Project)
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
	// owner is the last deployment that was checked, and owned is true if it is visible.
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

// shows reports whether a key is visible. Any key that is not listed here is hidden.
func (t *tenantReader) shows(key string, value []byte) (bool, error) {
	family, name, _ := strings.Cut(key, "/")
	switch family + "/" {
	case storage.PackagePrefix, storage.DeploymentPrefix, storage.RuntimeStatePrefix:
		return seesProject(t.projects, storage.ProjectOf(value)), nil
	case storage.ScriptPrefix:
		// It belongs to its package's project, and the package may have moved since.
		pkg, _, _ := strings.Cut(name, "/")
		document, err := t.all.Get(storage.PackageKey(pkg))
		if document == nil {
			document = value
		}
		return seesProject(t.projects, storage.ProjectOf(document)), err
	case storage.UnitPrefix, storage.RevisionPrefix:
		return t.owns(name)
	case storage.StoredEventPrefix:
		return seesProject(t.projects, storage.ProjectOfEvent(value)) && aboutDocument(value), nil
	case storage.ClusterPrefix, storage.ClusterHealthPrefix, "system/":
		return true, nil
	case "index/":
		return t.showsIndexed(key)
	case storage.AccessPrefix:
		// Tenants see the usage of their projects, but not the access rights there.
		kind, project, _ := strings.Cut(name, "/")
		return (kind == "projects" || kind == "usage") && seesProject(t.projects, project), nil
	}
	return false, nil
}

// owns reports whether the deployment at the start of name is visible.
func (t *tenantReader) owns(name string) (bool, error) {
	owner, _, _ := strings.Cut(name, "/")
	if owner == t.owner {
		return t.owned, nil
	}
	document, err := t.all.Get(storage.DeploymentKey(owner))
	if err != nil {
		return false, err
	}
	t.owner, t.owned = owner, document != nil && seesProject(t.projects, storage.ProjectOf(document))
	return t.owned, nil
}

// showsIndexed is like shows, for an index key, which names a document.
func (t *tenantReader) showsIndexed(key string) (bool, error) {
	_, name, _ := strings.Cut(key, "\x00")
	in := func(x storage.Index) bool { return strings.HasPrefix(key, string(x)) }
	switch {
	case in(storage.ByPackage), in(storage.ByEnvironment), in(storage.ByCluster):
		return t.owns(name)
	case in(storage.ByTag), in(storage.ByDependency):
		document, err := t.Get(storage.PackageKey(name))
		return document != nil, err
	case in(storage.ByEventSubject):
		document, err := t.Get([]byte(storage.StoredEventPrefix + name))
		return document != nil, err
	}
	return false, nil
}

// headerProject names the project for new objects, and limits changes to that project.
const headerProject = "X-Oprc-Project"

// projects returns the projects that a change is limited to, or "" for no limit. See storage.From.
func (rq request) projects(cmd storage.Command) (string, error) {
	switch cmd := cmd.(type) {
	case storage.PutPackage, storage.DeletePackage, storage.PutDeployment, storage.DeleteDeployment, storage.UpdateRuntimeState, storage.PutScript, storage.Together:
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
	wanted := string(rq.ctx.Request.Header.Peek(headerProject))
	if wanted != "" && !model.ValidProject(wanted) {
		return "", invalidField(headerProject, "header %s must be the name of a project, not %q", headerProject, printable([]byte(wanted)))
	}
	caller := callerOf(rq.ctx)
	if rq.s.cfg.Auth != config.AuthEnforce || caller == nil || caller.Rights.Has(access.Packages, access.Write) {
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
		return orElse(wanted, writable[0]), nil
	case wanted != "" || len(writable) == 0:
		return "", model.Errorf(model.CodeForbidden, "this needs the role %s in the project, and %s does not have it", model.RoleDeveloper, caller.Principal)
	}
	return "," + strings.Join(writable, ","), nil
}

// foreign returns the error for a change to an object in a project where the caller may change
// nothing. Unless the caller may read the object, the error is the same as if it did not exist.
func (rq request) foreign(cmd storage.Command) error {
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
		case storage.PutScript:
			kind, prefix = "package", storage.PackagePrefix
		}
		name := nameOf(command)
		var readable, theirs bool
		var project string
		_, err := rq.s.deps.Store.View(rq.s.base, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) error {
			document, err := r.Get([]byte(prefix + name))
			if err != nil || document == nil {
				return err
			}
			project = storage.ProjectOf(document)
			limit, err := rq.projects(command)
			readable, theirs = !rq.s.isTenant(callerOf(rq.ctx)) || seesProject(callerOf(rq.ctx).Projects, project), !storage.InProjects(limit, project)
			return err
		})
		switch wanted := rq.ctx.Request.Header.Peek(headerProject); {
		case err != nil:
			return err
		case !theirs:
			continue
		case readable && len(wanted) > 0:
			return model.Errorf(model.CodeForbidden, "%s %q is in a project that this request may not change: it is in %s, and the request is limited to %s by --project, OPRC_PROJECT or the header %s",
				kind, name, orElse(project, model.DefaultProject), wanted, headerProject)
		case readable:
			return model.Errorf(model.CodeForbidden, "%s %q is in a project that this request may not change: that needs the role %s there", kind, name, model.RoleDeveloper)
		case makes:
			return model.Errorf(model.CodeConflict, "%s %q cannot be created: the name is taken", kind, name)
		}
		return model.Errorf(model.CodeNotFound, "%s %q does not exist", kind, name)
	}
	return model.Errorf(model.CodeConflict, "another request changed this at the same time; nothing was changed: try again")
}

// shownUnits returns the units that a tenant may see in clusters, by both their CRM ids and our
// ids. It returns nil if the caller may see all units.
func (rq request) shownUnits() (map[string]bool, error) {
	if !rq.s.isTenant(callerOf(rq.ctx)) {
		return nil, nil
	}
	units := map[string]bool{}
	_, err := rq.view(storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) error {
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

// mayHear refuses a request about a unit that the caller may not see.
func (rq request) mayHear(id string) error {
	units, err := rq.shownUnits()
	if err == nil && units != nil && !units[id] {
		err = model.Errorf(model.CodeNotFound, "there is no unit %q", id)
	}
	return err
}
