package auth

import (
	"errors"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

const (
	// maxTokenName limits a token's name, in bytes.
	maxTokenName = 128
	// expiredTokenRetention is how long an expired token is still listed.
	expiredTokenRetention = 30 * 24 * time.Hour
)

func newTokenAnswer(t model.AccessToken, grants []model.Grant) model.TokenInfo {
	a := model.TokenInfo{
		ID: t.ID, Name: t.Name, Principal: t.Principal(), Roles: []model.Role{}, Project: t.Project, ExpiresAt: t.ExpiresAt,
		Rotating: len(t.Secrets) > 1, ManagedBy: t.ManagedBy, CreatedAt: t.CreatedAt, CreatedBy: t.CreatedBy,
	}
	for _, g := range grants {
		if g.Principal == a.Principal && g.Project == model.AllProjects {
			a.Roles = append(a.Roles, g.Role)
		}
	}
	a.Projects = rolesIn(access.RightsByProject(grants, a.Principal))
	return a
}

// rolesIn maps each project to the highest role that the given rights in that project amount to. It returns nil if
// projects is empty.
func rolesIn(projects map[string]access.Set) map[string]model.Role {
	if len(projects) == 0 {
		return nil
	}
	roles := make(map[string]model.Role, len(projects))
	for project, rights := range projects {
		roles[project] = rights.HighestProjectRole()
	}
	return roles
}

// ListTokens answers GET /api/v1/access/tokens.
func ListTokens(rq web.Request) error {
	list := []model.TokenInfo{}
	err := rq.Read(func(r storage.Reader) error {
		list = list[:0]
		caller, err := callerIn(rq, r)
		if err != nil {
			return err
		}
		grants, err := storage.ListGrants(r)
		if err != nil {
			return err
		}
		tokens, err := storage.ListTokens(r)
		for _, t := range tokens {
			if managesAccess(caller, t.Project) {
				list = append(list, newTokenAnswer(t, grants))
			}
		}
		return err
	})
	return rq.AnswerResult(list, err)
}

// CreateToken creates a token and grants it a role in the same change. If the request sets "first", it does so only if
// no access rights exist yet.
func CreateToken(rq web.Request) error {
	var wanted struct {
		Name  string         `json:"name"`
		Role  model.Role     `json:"role"`
		TTL   model.Duration `json:"ttl"`
		First bool           `json:"first"`
		// Project is the project in which the role applies. Empty means all projects.
		Project string `json:"project"`
	}
	if err := rq.DecodeOptionalBody(&wanted); err != nil {
		return err
	}
	ttl := identity.DefaultLifetime
	if wanted.TTL != "" {
		ttl = wanted.TTL.Value()
	}
	switch {
	case len(wanted.Name) > maxTokenName || wanted.Name != "" && !isPlainText(wanted.Name):
		return web.InvalidField("name", "name must be at most %d bytes of text in one line", maxTokenName)
	case wanted.Role != "" && !wanted.Role.Valid():
		return web.InvalidField("role", "role must be one of %s, not %q", model.RoleNames(), web.Printable([]byte(wanted.Role)))
	case ttl < time.Minute || ttl > identity.MaxLifetime:
		return web.InvalidField("ttl", "ttl must be a duration from 1m to %dh, such as 720h, not %q", int(identity.MaxLifetime.Hours()), web.Printable([]byte(wanted.TTL)))
	}
	var err error
	if wanted.Project, err = projectOrDefault(web.CallerOf(rq.Ctx), wanted.Project); err != nil {
		return err
	}
	if wanted.Project != model.AllProjects {
		if problems := (model.Grant{Principal: "token:new", Role: wanted.Role, Project: wanted.Project}).Validate(); len(problems) > 0 {
			return model.Invalid(problems)
		}
	}
	var answer model.TokenInfo
	err = changeAccessAs(rq, func(r storage.Reader, seen uint64, by *identity.Caller) (storage.Command, error) {
		if !managesAccess(by, wanted.Project) {
			return nil, model.Errorf(model.CodeForbidden, "%s cannot create tokens %s", by.Principal, describeScope(wanted.Project))
		}
		if err := checkProject(r, wanted.Project); err != nil {
			return nil, err
		}
		if wanted.First && seen != 0 {
			return nil, model.Errorf(model.CodeFailedPrecondition, "this control plane already has access rights set up; to add another admin: oprc-pm token create --role admin")
		}
		if wanted.Role != "" {
			if err := checkMayGrant(by, wanted.Role, wanted.Project); err != nil {
				return nil, err
			}
		}
		t, token, err := identity.Issue(wanted.Name, by.Principal, ttl, time.Now())
		if err != nil {
			return nil, err
		}
		if wanted.Project != model.AllProjects {
			t.Project = wanted.Project
		}
		record, err := storage.NewTokenRecord(t)
		if err != nil {
			return nil, err
		}
		put := storage.PutAccess{Seen: seen, Records: []storage.AccessRecord{record}}
		var grants []model.Grant
		if wanted.Role != "" {
			g := model.Grant{Principal: t.Principal(), Role: wanted.Role, Project: wanted.Project, CreatedAt: t.CreatedAt, CreatedBy: by.Principal}
			if record, err = storage.NewGrantRecord(g); err != nil {
				return nil, err
			}
			put.Records, grants = append(put.Records, record), []model.Grant{g}
		}
		answer = newTokenAnswer(t, grants)
		answer.Secret = token
		return put, nil
	})
	if err != nil {
		return err
	}
	dropExpired(rq)
	return answerSecret(rq, answer)
}

// answerSecret sends a response that must not be cached.
func answerSecret(rq web.Request, answer model.TokenInfo) error {
	rq.Ctx.Response.Header.Set("Cache-Control", "no-store")
	return rq.AnswerValue(answer)
}

// dropExpired removes tokens that expired long ago, so that they do not pile up. It runs whenever a token is created,
// so a failure is only logged.
func dropExpired(rq web.Request) {
	err := changeAccess(rq, func(r storage.Reader, seen uint64, _ web.Identity, _ access.Set) (storage.Command, error) {
		tokens, err := storage.ListTokens(r)
		if err != nil {
			return nil, err
		}
		c := storage.DeleteAccess{Seen: seen}
		for _, t := range tokens {
			if t.ManagedBy != model.ManagedByConfig && time.Since(t.ExpiresAt) > expiredTokenRetention {
				keys, err := recordsOf(r, t)
				if err != nil {
					return nil, err
				}
				c.Keys = append(c.Keys, keys...)
			}
		}
		if len(c.Keys) == 0 {
			return nil, errNothingToDo
		}
		return c, nil
	})
	if err != nil && !errors.Is(err, errNothingToDo) {
		rq.Node.Logger.Debug("expired tokens were not removed", "err", err)
	}
}

// errNothingToDo stops a change of rights that would change nothing.
var errNothingToDo = errors.New("nothing is to be changed")

// recordsOf returns the storage keys of a token and of its grants. A login token has no grants of its own, because they
// belong to the user.
func recordsOf(r storage.Reader, t model.AccessToken) ([]string, error) {
	keys := []string{storage.TokenRecord(t.ID)}
	if t.Person != "" {
		return keys, nil
	}
	grants, err := storage.ListGrants(r)
	for _, g := range grants {
		if g.Principal == t.Principal() {
			keys = append(keys, storage.GrantRecord(g.ID()))
		}
	}
	return keys, err
}

// RotateToken gives a token a second secret. The previous secret stays valid for another day.
func RotateToken(rq web.Request) error {
	var answer model.TokenInfo
	err := changeToken(rq, func(r storage.Reader, seen uint64, t model.AccessToken) (storage.Command, error) {
		if t.Person != "" {
			return nil, model.Errorf(model.CodeForbidden, "this is a login token of %s, who must sign in again to get a new one (oprc-pm login)", t.Person)
		}
		t, token, err := identity.Rotate(t, time.Now())
		if err != nil {
			return nil, err
		}
		grants, err := storage.ListGrants(r)
		if err != nil {
			return nil, err
		}
		answer = newTokenAnswer(t, grants)
		answer.Secret = token
		record, err := storage.NewTokenRecord(t)
		return storage.PutAccess{Seen: seen, Records: []storage.AccessRecord{record}}, err
	})
	if err != nil {
		return err
	}
	return answerSecret(rq, answer)
}

// RevokeToken answers DELETE /api/v1/access/tokens/{id}.
func RevokeToken(rq web.Request) error {
	var answer model.TokenInfo
	err := changeToken(rq, func(r storage.Reader, seen uint64, t model.AccessToken) (storage.Command, error) {
		answer = newTokenAnswer(t, nil)
		keys, err := recordsOf(r, t)
		return storage.DeleteAccess{Seen: seen, Keys: keys}, err
	})
	return rq.AnswerResult(answer, err)
}

// changeToken changes the token named in the path.
func changeToken(rq web.Request, change func(r storage.Reader, seen uint64, t model.AccessToken) (storage.Command, error)) error {
	id, err := rq.PathParam("id")
	if err != nil {
		return err
	}
	return changeAccessAs(rq, func(r storage.Reader, seen uint64, by *identity.Caller) (storage.Command, error) {
		t, there, err := storage.ReadToken(r, id)
		if err != nil {
			return nil, err
		}
		if !there {
			return nil, model.Errorf(model.CodeNotFound, "token %q does not exist", id)
		}
		// A caller who rotates a token learns its new secret, so the caller must have all of the token's rights.
		grants, err := storage.ListGrants(r)
		if err != nil {
			return nil, err
		}
		if err := checkMayChangeToken(by, t, grants); err != nil {
			return nil, err
		}
		if err := refuseManagedByConfig(t.ManagedBy); err != nil {
			return nil, err
		}
		return change(r, seen, t)
	})
}

// isPlainText reports whether a text can be shown in one line of a table.
func isPlainText(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) })
}
