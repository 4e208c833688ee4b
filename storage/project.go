package storage

import (
	"bytes"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// projectMark begins the JSON member that holds the project: right after the stamp in documents,
// and at the end in events. It is absent for the default project. It cannot match inside a JSON
// string, where its quotes would be escaped.
const projectMark = `"project":"`

// ProjectOf returns the project of a stored document; "" is the default project.
func ProjectOf(document []byte) string {
	_, rest, _ := bytes.Cut(document, []byte(`"updated_at":"`))
	end := bytes.IndexByte(rest, '"')
	if end < 0 {
		return ""
	}
	project, _ := CutProject(bytes.TrimPrefix(rest[end+1:], []byte(",")))
	return project
}

// ProjectMembers returns the members of a system line that hold the project.
func ProjectMembers(project string) []byte {
	if project == "" {
		return nil
	}
	return []byte(projectMark + project + `"`)
}

// CutProject removes the leading members that ProjectMembers produced.
func CutProject(members []byte) (project string, rest []byte) {
	value, there := bytes.CutPrefix(members, []byte(projectMark))
	end := bytes.IndexByte(value, '"')
	if !there || end < 0 {
		return "", members
	}
	return string(value[:end]), bytes.TrimPrefix(value[end+1:], []byte(","))
}

// EventInProject returns a stored event with a project added.
func EventInProject(document []byte, project string) []byte {
	document = append(append(document[:len(document)-1], ','), ProjectMembers(project)...)
	return append(document, '}')
}

// ProjectOfEvent returns the project of a stored event's subject. "" means the default project, or
// no project.
func ProjectOfEvent(document []byte) string {
	at := bytes.LastIndex(document, []byte(`,`+projectMark))
	if at < 0 {
		return ""
	}
	project, rest := CutProject(document[at+1:])
	if string(rest) != "}" {
		return ""
	}
	return project
}

// MoveEvent returns a stored event with its project replaced.
func MoveEvent(document []byte, project string) []byte {
	if ProjectOfEvent(document) != "" {
		document = append(bytes.Clone(document[:bytes.LastIndex(document, []byte(`,`+projectMark))]), '}')
	}
	if project == "" {
		return bytes.Clone(document)
	}
	return EventInProject(bytes.Clone(document), project)
}

// InProjects reports whether a comma-separated list contains a project; "" is the default project.
func InProjects(list, project string) bool {
	if project == "" {
		project = model.DefaultProject
	}
	for name := range strings.SplitSeq(list, ",") {
		if name == project {
			return true
		}
	}
	return false
}

const projectRecords = "projects/"

// NewProjectRecord creates the record of a project.
func NewProjectRecord(p model.Project) (AccessRecord, error) {
	p.Usage = nil
	document, err := model.EncodeAccess(p)
	return AccessRecord{Key: projectRecords + p.Name, Document: document}, err
}

// IsProject reports whether a record is a project.
func (r AccessRecord) IsProject() bool { return strings.HasPrefix(r.Key, projectRecords) }

// ProjectRecord is the key of a project's record.
func ProjectRecord(name string) string { return projectRecords + name }

// ProjectOfRecord returns the project's name if key is the key of a project record.
func ProjectOfRecord(key string) (name string, is bool) {
	return strings.CutPrefix(key, projectRecords)
}

// ReadProject returns a project that was created or given limits, and false if there is none.
func ReadProject(r Reader, name string) (model.Project, bool, error) {
	return readRecord(r, []byte(AccessPrefix+projectRecords+name), model.ParseProject)
}

// LimitsOf returns the limits of a project; "" is the default project.
func LimitsOf(r Reader, project string) (model.ProjectLimits, error) {
	if project == "" {
		project = model.DefaultProject
	}
	record, err := r.Get([]byte(AccessPrefix + projectRecords + project))
	if err != nil || !bytes.Contains(record, []byte(`"limits":`)) {
		return model.ProjectLimits{}, err
	}
	p, err := model.ParseProject(record)
	if err != nil || p.Limits == nil {
		return model.ProjectLimits{}, err
	}
	return *p.Limits, nil
}

// HasProject reports whether a project exists. The default project always exists.
func HasProject(r Reader, name string) (bool, error) {
	if name == "" || name == model.DefaultProject {
		return true, nil
	}
	record, err := r.Get([]byte(AccessPrefix + projectRecords + name))
	return record != nil, err
}

// ListProjects returns all projects that were created, sorted by name.
func ListProjects(r Reader) ([]model.Project, error) {
	return listRecords(r, AccessPrefix+projectRecords, model.ParseProject)
}
