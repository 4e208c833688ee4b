package apply

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/manifest/export"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// describedProjects are the projects of an import.
type describedProjects struct {
	p      commands
	wanted []model.DescribedProject
	// limits holds the current limits of each project. The default project is always present.
	limits map[string]model.ProjectLimits
}

// beginProjects creates the described projects and their grants. Until the documents are stored,
// each limit is the higher of the current and the imported one, because the exported content may
// exceed the imported limit.
func (p commands) beginProjects(ctx context.Context, wanted []model.DescribedProject) (*describedProjects, error) {
	d := &describedProjects{p: p, wanted: wanted, limits: map[string]model.ProjectLimits{model.DefaultProject: {}}}
	if len(wanted) == 0 {
		return d, nil
	}
	var given []cli.Grant // read first, because it requires the same role as everything that follows
	if err := p.Ask(ctx, http.MethodGet, client.APIPath("access", "grants"), nil, &given); err != nil {
		return nil, fmt.Errorf("read roles: %w", err)
	}
	var present []model.Project
	if err := p.Ask(ctx, http.MethodGet, client.APIPath("projects"), nil, &present); err != nil {
		return nil, fmt.Errorf("read projects: %w", err)
	}
	for _, project := range present {
		d.limits[project.Name] = cli.Optional(project.Limits)
	}
	for _, project := range wanted {
		if err := d.begin(ctx, project, given); err != nil {
			return nil, fmt.Errorf("import project/%s: %w", project.Name, err)
		}
	}
	return d, nil
}

func (d *describedProjects) begin(ctx context.Context, wanted model.DescribedProject, given []cli.Grant) error {
	before, there := d.limits[wanted.Name]
	status := "unchanged"
	switch {
	case !there:
		status = "created"
	case before != cli.Optional(wanted.Limits):
		status = "updated"
	}
	if wider := widerLimits(before, cli.Optional(wanted.Limits)); !there || wider != before {
		if err := d.put(ctx, wanted, wider); err != nil {
			return err
		}
	}
	for _, g := range wanted.Grants {
		full := g.In(wanted.Name)
		if slices.ContainsFunc(given, func(have cli.Grant) bool { return have.Grant.ID() == full.ID() }) {
			continue
		}
		if status == "unchanged" {
			status = "updated"
		}
		if err := d.p.Ask(ctx, http.MethodPost, client.APIPath("access", "grants"), map[string]any{"role": g.Role, "principal": g.Principal, "group": g.Group, "project": wanted.Name}, nil); err != nil {
			return err
		}
	}
	d.p.Printf("project/%s %s\n", wanted.Name, status)
	return nil
}

// bound sets the imported limits on all projects, after all documents are stored.
func (d *describedProjects) bound(ctx context.Context) error {
	for _, wanted := range d.wanted {
		limits := cli.Optional(wanted.Limits)
		if d.limits[wanted.Name] == limits {
			continue
		}
		if err := d.put(ctx, wanted, limits); err != nil {
			return fmt.Errorf("import project/%s: %w", wanted.Name, err)
		}
	}
	return nil
}

func (d *describedProjects) put(ctx context.Context, project model.DescribedProject, limits model.ProjectLimits) error {
	d.limits[project.Name] = limits
	body := map[string]any{"limits": limits}
	if project.CreatedAt != nil {
		body["created_at"] = project.CreatedAt
	}
	return d.p.Ask(ctx, http.MethodPut, client.APIPath("projects", project.Name), body, nil)
}

// widerLimits returns limits that allow whatever a or b allows.
func widerLimits(a, b model.ProjectLimits) model.ProjectLimits {
	wider := func(a, b uint64) uint64 {
		if a == 0 || b == 0 {
			return 0
		}
		return max(a, b)
	}
	return model.ProjectLimits{Packages: wider(a.Packages, b.Packages), Deployments: wider(a.Deployments, b.Deployments), Bytes: wider(a.Bytes, b.Bytes)}
}

// maxMoved is how many packages one request may move.
const maxMoved = 1000

// movePlaced moves existing packages to the project that the set names, with everything that
// belongs to them.
func (p commands) movePlaced(ctx context.Context, places map[string]string) error {
	if len(places) == 0 {
		return nil
	}
	moving := map[string][]string{}
	err := p.WithBackup(ctx, "", func(source io.Reader) error {
		_, err := export.EachUserDocument(source, func(a export.UserDocument) error {
			to := places[export.Label(a.Kind, a.Name)]
			if a.Kind == storage.KindPackage && to != "" && to != cmp.Or(a.Project, model.DefaultProject) {
				moving[to] = append(moving[to], a.Name)
			}
			return nil
		})
		return err
	})
	if err != nil {
		return fmt.Errorf("read where packages are: %w", err)
	}
	// Moves to the shared project come first, because other packages may depend on those.
	order := slices.Sorted(maps.Keys(moving))
	if i := slices.Index(order, model.SharedProject); i > 0 {
		order = slices.Insert(slices.Delete(order, i, i+1), 0, model.SharedProject)
	}
	for _, to := range order {
		for names := range slices.Chunk(moving[to], maxMoved) {
			if err := p.Ask(ctx, http.MethodPost, client.APIPath("projects", to, "packages"), map[string]any{"packages": names}, nil); err != nil {
				return fmt.Errorf("move %s to project %s: %w", model.NameList(names), to, err)
			}
			for _, name := range names {
				p.Printf("package/%s moved to project %s\n", name, to)
			}
		}
	}
	return nil
}

// prunes reports whether a stored resource is deleted if the set does not contain it. An import
// into one project, or of some projects, prunes only those projects.
func (p commands) prunes(set *export.Documents, a export.UserDocument) bool {
	project := cmp.Or(a.Project, model.DefaultProject)
	switch {
	case p.Project != "":
		return a.Kind != storage.KindCluster && project == p.Project
	case len(set.Projects) == 0 || a.Kind == storage.KindCluster:
		return true
	}
	return slices.ContainsFunc(set.Projects, func(d model.DescribedProject) bool { return d.Name == project })
}
