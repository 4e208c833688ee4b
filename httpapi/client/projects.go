package client

import (
	"context"
	"encoding/json"
	"iter"
	"net/http"

	"github.com/oprc/oprc-pm/model"
)

// Projects has the calls for projects, which give each team its own part of the platform.
type Projects struct{ c *Client }

// List returns the projects that the caller may read, with their limits and usage.
func (s Projects) List(ctx context.Context, opts ...Option) iter.Seq2[model.Project, error] {
	return listUnpaged[model.Project](ctx, s.c, read(nil, "projects"), opts)
}

// Create creates a project from its name and limits. It returns ErrConflict if the name is taken.
func (s Projects) Create(ctx context.Context, p model.Project) (model.Project, error) {
	return postOnce[model.Project](ctx, s.c, struct {
		Name   string               `json:"name"`
		Limits *model.ProjectLimits `json:"limits,omitempty"`
	}{p.Name, p.Limits}, "projects")
}

// Put sets a project's limits, and creates the project if it does not exist. Omitted limits are
// removed.
func (s Projects) Put(ctx context.Context, p model.Project) (model.Project, error) {
	body, err := json.Marshal(p)
	if err != nil {
		return model.Project{}, err
	}
	return get[model.Project](ctx, s.c, write(http.MethodPut, 0, body, "projects", p.Name), nil)
}

// Delete removes an empty project.
func (s Projects) Delete(ctx context.Context, name string) (model.Project, error) {
	return get[model.Project](ctx, s.c, write(http.MethodDelete, 0, nil, "projects", name), nil)
}

// ProjectMove describes what was moved into a project, or would be.
type ProjectMove = model.ProjectMove

// Move moves packages into a project, with everything that belongs to them. Running units are not
// affected, except that functions with secrets are rolled out with the Secrets of that project.
func (s Projects) Move(ctx context.Context, project string, packages []string, opts ...Option) (ProjectMove, error) {
	k, err := move(project, packages)
	if err != nil {
		return ProjectMove{}, err
	}
	k.uses = useKey
	return get[ProjectMove](ctx, s.c, k, opts)
}

// PlanMove reports what Move would do. It changes nothing.
func (s Projects) PlanMove(ctx context.Context, project string, packages []string) (ProjectMove, error) {
	k, err := move(project, packages)
	if err != nil {
		return ProjectMove{}, err
	}
	return get[ProjectMove](ctx, s.c, k.dry(), nil)
}

func move(project string, packages []string) (call, error) {
	body, err := json.Marshal(map[string][]string{"packages": packages})
	return write(http.MethodPost, 0, body, "projects", project, "packages"), err
}
