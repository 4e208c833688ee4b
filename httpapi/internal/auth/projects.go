package auth

import (
	"cmp"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// ListProjects lists the projects that the caller may read. It includes the default project
// only once other projects exist.
func ListProjects(rq web.Request) error {
	caller := web.CallerOf(rq.Ctx)
	tellsWho := caller != nil && caller.Rights.Has(access.Access, access.Read)
	var list []model.Project
	err := rq.Read(func(r storage.Reader) (err error) {
		if list, err = projectsWithUsage(r); !tellsWho {
			for i := range list {
				list[i].CreatedBy = ""
			}
		}
		return err
	})
	return rq.AnswerResult(list, err)
}

func projectsWithUsage(r storage.Reader) ([]model.Project, error) {
	list, err := storage.ListProjects(r)
	if err != nil {
		return nil, err
	}
	isDefault := func(p model.Project) bool { return p.Name == model.DefaultProject }
	counts, err := storage.CountsUsage(r)
	if err != nil {
		return nil, err
	}
	if counts && !slices.ContainsFunc(list, isDefault) {
		list = append([]model.Project{{Name: model.DefaultProject}}, list...)
	}
	for i := range list {
		usage, err := storage.ReadUsage(r, list[i].Name)
		if err != nil {
			return nil, err
		}
		list[i].Usage = &usage
	}
	return append([]model.Project{}, list...), nil
}

// CreateProject answers POST /api/v1/projects.
func CreateProject(rq web.Request) error {
	var wanted struct {
		Name   string               `json:"name"`
		Limits *model.ProjectLimits `json:"limits"`
	}
	if err := rq.DecodeOptionalBody(&wanted); err != nil {
		return err
	}
	return storeProject(rq, wanted.Name, wanted.Limits, time.Time{}, true)
}

// PutProject replaces a project's settings, or creates the project.
func PutProject(rq web.Request, name string) error {
	var wanted model.Project // has all fields of a list item, so that an item can be sent back
	if err := rq.DecodeOptionalBody(&wanted); err != nil {
		return err
	}
	if len(rq.Ctx.PostBody()) == 0 {
		return web.InvalidField("body", "a body is required, {} for a project without limits")
	}
	if err := web.RequireMatchingName("name", cmp.Or(wanted.Name, name), name); err != nil {
		return err
	}
	return storeProject(rq, name, wanted.Limits, wanted.CreatedAt, false)
}

// storeProject stores a project. With isNew, the project must not exist yet. createdAt is used only if the project is
// new. A client that imports an exported project passes the original time, because backups of objects identify their
// project by its name and creation time.
func storeProject(rq web.Request, name string, limits *model.ProjectLimits, createdAt time.Time, isNew bool) error {
	if !model.ValidProject(name) {
		return web.InvalidField("name", "name must be up to 63 lower-case letters, digits and dashes, a letter first, not %q", web.Printable([]byte(name)))
	}
	if limits != nil && *limits == (model.ProjectLimits{}) {
		limits = nil
	}
	var p model.Project
	err := changeAccess(rq, func(r storage.Reader, seen uint64, by web.Identity, _ access.Set) (storage.Command, error) {
		there, err := storage.HasProject(r, name)
		if err != nil {
			return nil, err
		}
		if there && isNew {
			return nil, model.Errorf(model.CodeConflict, "project %q already exists", name)
		}
		if p, there, err = storage.ReadProject(r, name); err != nil {
			return nil, err
		}
		if !there {
			p = model.Project{Name: name, CreatedAt: cmp.Or(createdAt, time.Now()).UTC(), CreatedBy: by.Principal}
		}
		p.Limits = limits
		record, err := storage.NewProjectRecord(p)
		return storage.PutAccess{Records: []storage.AccessRecord{record}, Seen: seen}, err
	})
	return rq.AnswerResult(p, err)
}

// DeleteProject answers DELETE /api/v1/projects/{name}.
func DeleteProject(rq web.Request, name string) error {
	if name == model.DefaultProject {
		return model.Errorf(model.CodeConflict, "project %q is built in and cannot be deleted", name)
	}
	var p model.Project
	// The state machine refuses to delete a project that still has a grant, in every release of oprc-pm. So first
	// delete the grants of the project's own tokens, in a separate command.
	var roles []string
	step := func(r storage.Reader, seen uint64, _ web.Identity, _ access.Set) (storage.Command, error) {
		var there bool
		var err error
		if p, there, err = storage.ReadProject(r, name); err != nil {
			return nil, err
		}
		if !there {
			return nil, model.Errorf(model.CodeNotFound, "project %q does not exist", name)
		}
		if roles, err = rolesOfTokens(r, name); err != nil {
			return nil, err
		}
		left, err := storage.LeftInProject(r, name, roles...)
		if err != nil {
			return nil, err
		}
		if left != "" {
			return nil, model.Errorf(model.CodeConflict, "project %q still has %s: delete or revoke these first", name, left)
		}
		if len(roles) > 0 {
			return storage.DeleteAccess{Keys: roles, Seen: seen}, nil
		}
		return storage.DeleteAccess{Keys: []string{storage.ProjectRecord(name)}, Seen: seen}, nil
	}
	for {
		if err := changeAccess(rq, step); err != nil {
			return err
		}
		if len(roles) == 0 {
			return rq.AnswerValue(p)
		}
	}
}

// rolesOfTokens returns the keys of the grants that a project's tokens have in that project.
func rolesOfTokens(r storage.Reader, project string) (keys []string, err error) {
	tokens, err := storage.ListTokens(r)
	if err != nil {
		return nil, err
	}
	own := map[string]bool{}
	for _, t := range tokens {
		own[t.Principal()] = t.Project == project
	}
	grants, err := storage.ListGrants(r)
	for _, g := range grants {
		if g.Project == project && own[g.Principal] {
			keys = append(keys, storage.GrantRecord(g.ID()))
		}
	}
	return keys, err
}

// checkProject refuses a grant in a project that does not exist.
func checkProject(r storage.Reader, name string) error {
	if name == model.AllProjects {
		return nil
	}
	there, err := storage.HasProject(r, name)
	if err == nil && !there {
		err = web.InvalidField("project", "project %q does not exist", name)
	}
	return err
}
