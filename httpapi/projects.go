package httpapi

import (
	"slices"
	"time"

	"github.com/oprc/oprc-pm/internal/access"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// handleListProjects tells of the projects that were made, and of the default one once there are
// others: those that the caller may read in.
func (s *Server) handleListProjects(rq request) error {
	opts, err := rq.readOptions()
	if err != nil {
		return err
	}
	caller := callerOf(rq.ctx)
	tellsWho := caller != nil && caller.Rights.Has(access.Access, access.Read)
	var list []model.Project
	_, err = rq.view(opts, func(r storage.Reader) (err error) {
		if list, err = projectsWithUsage(r); !tellsWho {
			for i := range list {
				list[i].CreatedBy = ""
			}
		}
		return err
	})
	if err != nil {
		return err
	}
	return rq.answerValue(list)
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

func (s *Server) handleCreateProject(rq request) error {
	var wanted struct {
		Name   string               `json:"name"`
		Limits *model.ProjectLimits `json:"limits"`
	}
	if err := rq.smallBody(&wanted); err != nil {
		return err
	}
	return rq.storeProject(wanted.Name, wanted.Limits, true)
}

// handlePutProject replaces what was said of a project, and makes it if it is not there.
func (s *Server) handlePutProject(rq request) error {
	name, err := rq.pathParam("name")
	if err != nil {
		return err
	}
	var wanted model.Project // with what the list tells, so that it can be sent back
	if err := rq.smallBody(&wanted); err != nil {
		return err
	}
	if len(rq.ctx.PostBody()) == 0 {
		return invalidField("body", "a body is required, {} for a project without limits")
	}
	if err := requireName("name", orElse(wanted.Name, name), name); err != nil {
		return err
	}
	return rq.storeProject(name, wanted.Limits, false)
}

// storeProject stores a project, which must be new if that is said.
func (rq request) storeProject(name string, limits *model.ProjectLimits, isNew bool) error {
	if !model.ValidProject(name) {
		return invalidField("name", "name must be up to 63 lower-case letters, digits and dashes, a letter first, not %q", printable([]byte(name)))
	}
	if limits != nil && *limits == (model.ProjectLimits{}) {
		limits = nil
	}
	var p model.Project
	err := rq.changeAccess(func(r storage.Reader, seen uint64, by Identity, _ access.Set) (storage.Command, error) {
		there, err := storage.HasProject(r, name)
		if err != nil {
			return nil, err
		}
		if there && isNew {
			return nil, model.Errorf(model.CodeConflict, "project %q exists already", name)
		}
		if p, there, err = storage.ReadProject(r, name); err != nil {
			return nil, err
		}
		if !there {
			p = model.Project{Name: name, CreatedAt: time.Now().UTC(), CreatedBy: by.Principal}
		}
		p.Limits = limits
		record, err := storage.NewProjectRecord(p)
		return storage.PutAccess{Records: []storage.AccessRecord{record}, Seen: seen}, err
	})
	if err != nil {
		return err
	}
	return rq.answerValue(p)
}

func (s *Server) handleDeleteProject(rq request) error {
	name, err := rq.pathParam("name")
	if err != nil {
		return err
	}
	if name == model.DefaultProject {
		return model.Errorf(model.CodeConflict, "project %q always is there", name)
	}
	var p model.Project
	// The state machine of every release deletes no project that has a grant. So the roles of its
	// tokens go first, in a command of their own.
	var roles []string
	step := func(r storage.Reader, seen uint64, _ Identity, _ access.Set) (storage.Command, error) {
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
		if err := rq.changeAccess(step); err != nil {
			return err
		}
		if len(roles) == 0 {
			return rq.answerValue(p)
		}
	}
}

// rolesOfTokens are the records of the grants that the tokens of a project have in it.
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
		err = invalidField("project", "project %q does not exist", name)
	}
	return err
}
