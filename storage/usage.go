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

// What projects hold is counted with each change from the moment when there is one, all of them
// and the default one too. Before, nothing is written: releases that do not count may be in the
// cluster. The count of the default project is always there then, others only while they are not
// zero.

// usageRecords is the prefix of the counts, without AccessPrefix: like who may do what, they are
// no part of the content that two clusters are compared by.
const usageRecords = "usage/"

// defaultUsageKey is looked at with every change, whether there are projects or not.
var defaultUsageKey = []byte(AccessPrefix + usageRecords + model.DefaultProject)

func usageKey(project string) []byte {
	if project == "" || project == model.DefaultProject {
		return defaultUsageKey
	}
	return []byte(AccessPrefix + usageRecords + project)
}

// CountsUsage tells whether it is counted what projects hold.
func CountsUsage(r Reader) (bool, error) {
	value, err := r.Get(defaultUsageKey)
	return value != nil, err
}

// ReadUsage is what a project holds, as far as it is counted; "" is the default one.
func ReadUsage(r Reader, project string) (u model.ProjectUsage, err error) {
	value, err := r.Get(usageKey(project))
	if err != nil || value == nil {
		return u, err
	}
	if err := json.Unmarshal(value, &u); err != nil {
		return u, fmt.Errorf("read %s: %w", usageKey(project), err)
	}
	return u, nil
}

// PutUsage writes what a project holds.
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

// RecountUsage counts anew what projects hold.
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
			return true, nil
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

// UsageOf is what a document adds to its project: itself, and the bytes that its user wrote; nil:
// there is none. How a deployment is rolled out does not count, lest nobody could pause one in a
// project that is full; nor does what the control plane says of its units. observed are the
// members of the system line behind the project.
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

// rolloutMark begins the member of a deployment that says how it is rolled out. Within a text of
// JSON its quotes are escaped, and no other object has such a member.
const rolloutMark = `,"rollout":{`

// rolloutOf is that member, as far as it is there.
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

// LeftInProject names what keeps a project from being deleted; "": nothing. The records
// in revoked don't count.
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
