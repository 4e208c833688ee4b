package plan

import "github.com/oprc/oprc-pm/model"

// Complete returns a revision with its class filled in, and reports whether that class is known. Release 0.9 stored no
// class in revisions. Such a revision gets the first of the candidate classes with which its template hash
// (Revision.Template) comes out the same. project is the deployment's project.
func Complete(r model.Revision, project string, candidates ...model.Class) (model.Revision, bool) {
	if r.Class != nil {
		return r, true
	}
	for _, class := range candidates {
		in := Input{Deployment: r.Deployment, LastRevision: &r}
		d := &in.Deployment
		d.Project, d.NFRRequirements = project, d.NFRRequirements.Fractions()
		d.Functions = nil // so that reword can infer the order of bindings, which older revisions lack
		in.reword(&class)
		if class.Key == d.ClassKey && hashTemplate(d, class, r.Deployment.Functions) == r.Template {
			r.Class = new(class.Planned())
			return r, true
		}
	}
	return r, false
}

// KnownClasses returns the candidates for Complete: the classes that a deployment's revisions have, the
// oldest first, and then those of its package.
func KnownClasses(revisions []model.Revision, p *model.Package) []model.Class {
	var classes []model.Class
	for i := range revisions {
		if class := revisions[i].Class; class != nil {
			classes = append(classes, *class)
		}
	}
	if p != nil {
		classes = append(classes, p.Classes...)
	}
	return classes
}
