package auth

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Access rights are read and changed only in this package. Each change is built from a view of the newest state, and
// committed on the condition that no rights have changed since. If they have, the change is built again.

// accessAttempts limits how often a change of access rights is tried when it conflicts with other changes.
const accessAttempts = 8

// changeAccess commits the command that decide builds from the current state, and starts again after a conflict. decide
// gets the index of the last change of rights (seen), the caller (by), and the caller's rights.
func changeAccess(rq web.Request, decide func(r storage.Reader, seen uint64, by web.Identity, rights access.Set) (storage.Command, error)) error {
	return changeAccessAs(rq, func(r storage.Reader, seen uint64, by *identity.Caller) (storage.Command, error) {
		return decide(r, seen, web.IdentityOf(rq.Ctx), by.Rights)
	})
}

// changeAccessAs is like changeAccess, but passes decide the whole caller, who may have rights in only some projects.
// The reader is not filtered by project, so decide must hide what the caller may not see.
func changeAccessAs(rq web.Request, decide func(r storage.Reader, seen uint64, by *identity.Caller) (storage.Command, error)) error {
	for attempt := 1; ; attempt++ {
		var command storage.Command
		_, err := rq.View(storage.ReadOptions{}, func(r storage.Reader) error {
			seen, err := storage.AccessIndex(r)
			if err != nil {
				return err
			}
			by, err := callerIn(rq, r)
			if err != nil {
				return err
			}
			command, err = decide(r, seen, by)
			return err
		})
		if err != nil {
			return err
		}
		_, err = rq.Apply(command, "")
		if model.CodeOf(err) != model.CodeConflict || attempt == accessAttempts {
			return err
		}
	}
}

// grantAnswer is a grant as it is listed.
type grantAnswer struct {
	ID string `json:"id"`
	model.Grant
}

// ListGrants answers GET /api/v1/access/grants.
func ListGrants(rq web.Request) error {
	list := []grantAnswer{}
	err := rq.Read(func(r storage.Reader) error {
		caller, err := callerIn(rq, r)
		if err != nil {
			return err
		}
		grants, err := storage.ListGrants(r)
		list = list[:0]
		for _, g := range grants {
			if managesAccess(caller, g.Project) {
				list = append(list, grantAnswer{g.ID(), g})
			}
		}
		return err
	})
	return rq.AnswerResult(list, err)
}

// CreateGrant answers POST /api/v1/access/grants.
func CreateGrant(rq web.Request) error {
	var wanted struct {
		Principal string     `json:"principal"`
		Group     string     `json:"group"`
		Role      model.Role `json:"role"`
		Project   string     `json:"project"`
	}
	if err := rq.DecodeOptionalBody(&wanted); err != nil {
		return err
	}
	project, err := projectOrDefault(web.CallerOf(rq.Ctx), wanted.Project)
	if err != nil {
		return err
	}
	g := model.Grant{Principal: wanted.Principal, Group: wanted.Group, Role: wanted.Role, Project: project}
	if problems := g.Validate(); len(problems) > 0 {
		return model.Invalid(problems)
	}
	var nobody string
	err = changeAccessAs(rq, func(r storage.Reader, seen uint64, by *identity.Caller) (storage.Command, error) {
		if err := checkMayGrant(by, g.Role, g.Project); err != nil {
			return nil, err
		}
		if err := checkProject(r, g.Project); err != nil {
			return nil, err
		}
		if err := staysInProject(r, g); err != nil {
			return nil, err
		}
		var err error
		if nobody, err = matchesNobody(rq.Node, r, by, g); err != nil {
			return nil, err
		}
		if present, err := r.Get([]byte(storage.AccessPrefix + storage.GrantRecord(g.ID()))); err != nil || present != nil {
			if err == nil {
				g, err = model.ParseGrant(present)
			}
			return storage.PutAccess{Seen: seen}, err
		}
		// Reset g. An earlier attempt may have filled it from a stored grant that has since been deleted.
		g = model.Grant{Principal: g.Principal, Group: g.Group, Role: g.Role, Project: g.Project, CreatedAt: time.Now().UTC(), CreatedBy: by.Principal}
		record, err := storage.NewGrantRecord(g)
		return storage.PutAccess{Records: []storage.AccessRecord{record}, Seen: seen}, err
	})
	if err != nil {
		return err
	}
	if nobody != "" {
		rq.Warn("the grant applies to nobody yet: " + nobody)
	}
	return rq.AnswerValue(grantAnswer{g.ID(), g})
}

// matchesNobody returns the reason why the principal or group in a grant matches no possible caller, or "" if it may
// match one. Such a grant is still stored, because the missing issuer or token may be added later. The reason does not
// quote the name, which may be a secret that was pasted in place of an ID.
func matchesNobody(node *web.Node, r storage.Reader, by *identity.Caller, g model.Grant) (string, error) {
	// A project's admin must not learn which other tokens exist.
	if id, isToken := strings.CutPrefix(g.Principal, model.TokenPrincipal("")); isToken && managesAccess(by, model.AllProjects) {
		if _, there, err := storage.ReadToken(r, id); err != nil || there {
			return "", err
		}
		return "no token has this ID (see oprc-pm token list)", nil
	}
	prefix, _, _ := strings.Cut(cmp.Or(g.Principal, g.Group), ":")
	switch names := node.Issuers.Names(); {
	case slices.Contains(names, prefix), g.Group == "" && config.IsBuiltinPrincipalPrefix(prefix):
		return "", nil
	case prefix == "group":
		return "on the command line, a group is written group/ISSUER:GROUP", nil
	case len(names) == 0:
		return "this node has no auth.issuers", nil
	default:
		return "the part before the first colon must be a name in auth.issuers; known: " + model.KnownNames(prefix, names), nil
	}
}

// DeleteGrant answers DELETE /api/v1/access/grants/{id}.
func DeleteGrant(rq web.Request, id string) error {
	var removed model.Grant
	err := changeAccessAs(rq, func(r storage.Reader, seen uint64, by *identity.Caller) (storage.Command, error) {
		missing := model.Errorf(model.CodeNotFound, "grant %q does not exist", id)
		present, err := r.Get([]byte(storage.AccessPrefix + storage.GrantRecord(id)))
		if err != nil {
			return nil, err
		}
		if present == nil {
			return nil, missing
		}
		if removed, err = model.ParseGrant(present); err != nil {
			return nil, err
		}
		if !managesAccess(by, removed.Project) {
			return nil, missing
		}
		rq.SetAuditName(web.FormatGrant(removed))
		return storage.DeleteAccess{Keys: []string{storage.GrantRecord(id)}, Seen: seen}, refuseManagedByConfig(removed.ManagedBy)
	})
	if err != nil {
		return err
	}
	return rq.AnswerValue(grantAnswer{id, removed})
}

// refuseManagedByConfig refuses to change a grant or token that comes from auth.grants_file, because the leader would
// revert the change.
func refuseManagedByConfig(manager model.ClusterManager) error {
	if manager == model.ManagedByConfig {
		return model.Errorf(model.CodeConflict, "it comes from auth.grants_file of the nodes: change it there")
	}
	return nil
}
