package dispatch

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// A group is a set of deployments that are released together. It is reconciled under one queue key, PACKAGE/GROUP,
// which cannot collide with a deployment's key, because that has no slash. The work queue maps the members' keys to the
// group's key, so the rest of the dispatcher keeps using the members' keys.

// groupKeyOf returns the key of a deployment's group, or "".
func groupKeyOf(d *model.Deployment) string {
	if d.Group() == "" {
		return ""
	}
	return d.PackageName + "/" + d.Group()
}

// deploymentsOf returns the deployment keys behind a work queue key: the members' keys for a group, and otherwise the
// key itself.
func (s *scope) deploymentsOf(key string) []string {
	if strings.Contains(key, "/") {
		return s.queue.MergedKeys(key)
	}
	return []string{key}
}

// loadMembers loads the deployments behind a work queue key: a group's members, or a single deployment. It returns none
// if they are gone, or if another key must be reconciled first.
func (r *run) loadMembers(ctx context.Context, key string) ([]decision.Stored, error) {
	if pkg, group, isGroup := strings.Cut(key, "/"); isGroup {
		return r.loadGroup(ctx, key, pkg, group)
	}
	if r.queue.Owner(key) != key { // it was queued before it was merged
		r.queue.Add(key)
		return nil, nil
	}
	found, err := r.records.load(ctx, []string{key}, nil)
	switch {
	case err != nil:
		return nil, err
	case len(found) == 0:
		r.forget(key)
	case groupKeyOf(&found[0].Deployment) != "":
		r.pacer.forget(key)
		r.queue.Merge(key, groupKeyOf(&found[0].Deployment))
		r.pacer.addEdited(key)
		return nil, nil
	}
	return found, nil
}

// loadGroup loads all members of a group in one read transaction, so that it never sees a release that has changed only
// some of them.
func (r *run) loadGroup(ctx context.Context, key, pkg, group string) ([]decision.Stored, error) {
	merged := r.queue.MergedKeys(key)
	var members []model.Deployment
	found, err := r.records.load(ctx, merged, func(reader storage.Reader) (err error) {
		members, err = storage.DecodeGroup(reader, pkg, group)
		return err
	})
	if err != nil {
		return nil, err
	}
	found = slices.DeleteFunc(found, func(s decision.Stored) bool { return groupKeyOf(&s.Deployment) != key })
	for _, former := range merged {
		if !slices.ContainsFunc(found, func(s decision.Stored) bool { return s.Deployment.Key == former }) {
			r.queue.Split(former)
		}
	}
	for i := range members {
		if !slices.Contains(merged, members[i].Key) {
			found = nil
			r.queue.Add(members[i].Key)        // its worker merges it, and queues the group again
			r.queue.AddAfter(key, time.Second) // in case it leaves the group before that
		}
	}
	if len(members) == 0 {
		r.pacer.forget(key)
	}
	return found, nil
}
