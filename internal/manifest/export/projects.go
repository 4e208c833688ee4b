package export

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// projects collects the limits and grants of each project while the keys of a backup are read.
type projects map[string]*model.DescribedProject

// of returns the entry for a project, and creates it if needed; "" means the default project.
func (p projects) of(name string) *model.DescribedProject {
	name = cmp.Or(name, model.DefaultProject)
	if p[name] == nil {
		p[name] = &model.DescribedProject{Name: name}
	}
	return p[name]
}

// see processes one key and value of a backup, and records it if it is a project or a grant. It skips grants from the
// nodes' configuration, which no user created, and grants for all projects, which belong to no single project.
func (p projects) see(key string, value []byte) error {
	record, ok := strings.CutPrefix(key, storage.AccessPrefix)
	if !ok {
		return nil
	}
	if name, is := storage.ProjectOfRecord(record); is {
		project, err := model.ParseProject(value)
		if p.of(name).Limits = project.Limits; name != model.DefaultProject && !project.CreatedAt.IsZero() {
			p.of(name).CreatedAt = &project.CreatedAt
		}
		return err
	}
	if !storage.IsGrantRecord(record) {
		return nil
	}
	g, err := model.ParseGrant(value)
	if err == nil && g.Project != model.AllProjects && g.ManagedBy != model.ManagedByConfig {
		in := p.of(g.Project)
		in.Grants = append(in.Grants, model.ProjectGrant{Principal: g.Principal, Group: g.Group, Role: g.Role})
	}
	return err
}

// sorted returns all projects that were seen.
func (p projects) sorted() []model.DescribedProject {
	list := make([]model.DescribedProject, 0, len(p))
	for _, name := range slices.Sorted(maps.Keys(p)) {
		slices.SortFunc(p[name].Grants, func(a, b model.ProjectGrant) int {
			return strings.Compare(a.In("").Subject()+" "+string(a.Role), b.In("").Subject()+" "+string(b.Role))
		})
		list = append(list, *p[name])
	}
	return list
}

// InProject inserts the field "project" at the start of a document's JSON.
func InProject(project string, text []byte) []byte {
	project = cmp.Or(project, model.DefaultProject)
	return append(append([]byte("{"), storage.ProjectMembers(project)...), append([]byte(","), text[1:]...)...)
}
