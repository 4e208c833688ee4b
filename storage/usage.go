package storage

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// Once a project exists, every change updates the usage of all projects, including the default one.
// Until then nothing is written, because the cluster may include releases that do not count. From
// then on the default project's count always exists; other counts exist only while they are not
// zero.

// usageRecords is the prefix of the counts, without AccessPrefix. Like access records, they are not
// part of the content by which two clusters are compared.
const usageRecords = "usage/"

// defaultUsageKey is read on every change, whether or not there are projects.
var defaultUsageKey = []byte(AccessPrefix + usageRecords + model.DefaultProject)

func usageKey(project string) []byte {
	if project == "" || project == model.DefaultProject {
		return defaultUsageKey
	}
	return []byte(AccessPrefix + usageRecords + project)
}

// CountsUsage reports whether project usage is being counted.
func CountsUsage(r Reader) (bool, error) {
	value, err := r.Get(defaultUsageKey)
	return value != nil, err
}

// ReadUsage returns a project's counted usage; "" is the default project.
func ReadUsage(r Reader, project string) (model.ProjectUsage, error) {
	u, _, err := readJSON[model.ProjectUsage](r, usageKey(project))
	return u, err
}

// PutUsage writes a project's usage.
func PutUsage(tx Tx, project string, u model.ProjectUsage) error {
	key := usageKey(project)
	if u == (model.ProjectUsage{}) && !bytes.Equal(key, defaultUsageKey) {
		return tx.Delete(key)
	}
	value, err := json.Marshal(u)
	if err != nil {
		return fmt.Errorf("encode usage: %w", err)
	}
	return tx.Put(key, value)
}

// RecountUsage recounts the usage of all projects.
func RecountUsage(tx Tx) error {
	found := map[string]model.ProjectUsage{"": {}}
	for _, prefix := range []string{PackagePrefix, DeploymentPrefix, RuntimeStatePrefix} {
		err := ScanPrefix(tx, []byte(prefix), func(key, document []byte) (bool, error) {
			system, user, err := SplitDocument(document)
			if err != nil {
				return false, fmt.Errorf("read %s: %w", key, err)
			}
			observed, err := ObservedMembers(system)
			if err != nil {
				return false, fmt.Errorf("read %s: %w", key, err)
			}
			project, observed := CutProject(observed)
			found[project] = found[project].Plus(UsageOf(kindOfPrefix[prefix], observed, user))
			if prefix != PackagePrefix {
				return true, nil
			}
			pinned, err := PinnedUsage(tx, string(key[len(prefix):]))
			found[project] = found[project].Plus(pinned)
			return true, err
		})
		if err != nil {
			return err
		}
	}
	err := ScanPrefix(tx, []byte(AccessPrefix+usageRecords), func(key, _ []byte) (bool, error) {
		project := strings.TrimPrefix(string(key), AccessPrefix+usageRecords)
		if _, there := found[project]; !there && project != model.DefaultProject {
			found[project] = model.ProjectUsage{}
		}
		return true, nil
	})
	if err != nil {
		return err
	}
	for _, project := range slices.Sorted(maps.Keys(found)) {
		if err := PutUsage(tx, project, found[project]); err != nil {
			return err
		}
	}
	return nil
}

// UsageOf returns what a document adds to its project's usage: one document, and the bytes that its
// user wrote. nil means no document. A deployment's rollout settings do not count, so that a
// rollout can be paused even in a full project. Nor does what the control plane reports about its
// units. observed are the members of the system line after the project.
func UsageOf(kind Kind, observed, user []byte) model.ProjectUsage {
	u := model.ProjectUsage{Bytes: uint64(len(user))}
	switch {
	case user == nil:
	case kind == KindRuntimeState && IsReported(observed):
		return model.ProjectUsage{}
	case kind == KindPackage:
		u.Packages = 1
	case kind == KindDeployment:
		u.Deployments = 1
		u.Bytes -= uint64(len(rolloutOf(user)))
	}
	return u
}

// rolloutMark begins a deployment's rollout member. It cannot match inside a JSON string, where its
// quotes would be escaped, and no other object has such a member.
const rolloutMark = `,"rollout":{`

// rolloutOf returns that member, if present.
func rolloutOf(user []byte) []byte {
	at := bytes.Index(user, []byte(rolloutMark))
	if at < 0 {
		return nil
	}
	quoted := false
	for i := at + len(rolloutMark); i < len(user); i++ {
		switch c := user[i]; {
		case quoted && c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case c == '}' && !quoted:
			return user[at : i+1]
		}
	}
	return nil
}

// LeftInProject names something that keeps a project from being deleted, or "". The records in
// revoked don't count.
func LeftInProject(r Reader, project string, revoked ...string) (string, error) {
	u, err := ReadUsage(r, project)
	if err != nil {
		return "", err
	}
	grants, err := ListGrants(r)
	if err != nil {
		return "", err
	}
	roles := 0
	for _, g := range grants {
		if g.Project == project && !slices.Contains(revoked, GrantRecord(g.ID())) {
			roles++
		}
	}
	var left []string
	for _, some := range []struct {
		n    int
		noun string
	}{{int(u.Packages), "package"}, {int(u.Deployments), "deployment"}, {roles, "grant"}} {
		if some.n > 0 {
			left = append(left, model.Counted(some.n, some.noun))
		}
	}
	return strings.Join(left, ", "), nil
}
