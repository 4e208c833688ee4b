package web

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// For a protected deployment, a developer is only a viewer. The state machine enforces that for writes of documents,
// by the storage.From.Releases of a command. This file computes that value.

// ReleaseLimit returns the storage.From.Releases of the request.
func ReleaseLimit(rq Request) string {
	caller := CallerOf(rq.Ctx)
	switch {
	case len(rq.Ctx.Request.Header.Peek(model.HeaderNoReleases)) > 0:
		return storage.NoReleases
	case caller == nil, AuthMode(rq) != config.AuthEnforce, caller.Rights.Has(access.Releases, access.Write):
		return model.AllProjects
	}
	projects := slices.DeleteFunc(slices.Sorted(maps.Keys(caller.Projects)), func(project string) bool {
		return !caller.Projects[project].Has(access.Releases, access.Write)
	})
	return cmp.Or(strings.Join(projects, ","), storage.NoReleases)
}

// initialReleases returns the storage.From.Releases with which a command is first proposed. The previous release can't
// decode that field, so it stays empty until this node has seen a protection. The state machine then refuses a sender
// who has a name, and repeatAsReleaser sends the command again.
func initialReleases(rq Request, from storage.From) string {
	isAnonymous := from.By.By == ""
	if rq.Node.hasSeenProtection.Load() || isAnonymous && ReleaseLimit(rq) == storage.NoReleases && MayUseVersions(rq) {
		return ReleaseLimit(rq)
	}
	return ""
}

// repeatAsReleaser commits req again if it was refused only because it did not say that its sender is a releaser.
// Otherwise it returns res and err, the outcome of that attempt.
func repeatAsReleaser(ctx context.Context, rq Request, req storage.Request, res storage.Result, err error) (storage.Result, error) {
	if err == nil || req.From.Releases != "" || model.ReasonOf(res.Err()) != model.ReasonProtected {
		return res, err
	}
	rq.Node.hasSeenProtection.Store(true)
	req.From.Releases = ReleaseLimit(rq)
	return rq.Node.Store.Apply(ctx, req)
}

// MayUseVersions reports whether this node's copy of the state has had a version, a constraint or a protection. It
// also returns true if the read fails.
func MayUseVersions(rq Request) (isUsed bool) {
	_, err := rq.ViewWithoutHeaders(storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) (err error) {
		isUsed, err = storage.UsesVersions(r)
		return err
	})
	return isUsed || err != nil
}

// RequireReleaser returns an error unless the caller may use a protected deployment of a project.
func RequireReleaser(rq Request, key, project string) error {
	if (storage.From{Releases: ReleaseLimit(rq)}).MayRelease(project) {
		return nil
	}
	rq.Node.Counters.Refusals[RefusalNoPermission].Inc()
	return model.Errorf(model.CodeForbidden, "deployment %q is protected, so this needs the role %[2]s: an admin can give it (oprc-pm access grant %[2]s %s --project %s)",
		key, model.RoleReleaser, shell.Quote(IdentityOf(rq.Ctx).Principal), cmp.Or(project, model.DefaultProject)).Because(model.ReasonProtected)
}
