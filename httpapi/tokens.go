package httpapi

import (
	"errors"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

const (
	// maxTokenName limits a token's name, in bytes.
	maxTokenName = 128
	// keptExpired is how long an expired token is still listed.
	keptExpired = 30 * 24 * time.Hour
)

// tokenAnswer is a token as it is listed, without anything that could reveal its secret.
type tokenAnswer struct {
	ID        string `json:"id"`
	Name      string `json:"name"`
	Principal string `json:"principal"`
	// Roles holds the roles for all projects, and Projects the roles in single projects.
	Roles    []model.Role          `json:"roles"`
	Projects map[string]model.Role `json:"projects,omitempty"`
	// Project is the project whose admins may change the token.
	Project   string               `json:"project,omitempty"`
	ExpiresAt time.Time            `json:"expires_at"`
	Rotating  bool                 `json:"rotating"`
	ManagedBy model.ClusterManager `json:"managed_by,omitempty"`
	CreatedAt time.Time            `json:"created_at"`
	CreatedBy string               `json:"created_by"`
	// Token is the secret. It is returned only once, to the caller that requested it.
	Token string `json:"token,omitempty"`
	// Warning tells a user who signed in why their groups are unknown.
	Warning string `json:"warning,omitempty"`
}

func newTokenAnswer(t model.AccessToken, grants []model.Grant) tokenAnswer {
	a := tokenAnswer{
		ID: t.ID, Name: t.Name, Principal: t.Principal(), Roles: []model.Role{}, Project: t.Project, ExpiresAt: t.ExpiresAt,
		Rotating: len(t.Secrets) > 1, ManagedBy: t.ManagedBy, CreatedAt: t.CreatedAt, CreatedBy: t.CreatedBy,
	}
	for _, g := range grants {
		if g.Principal == a.Principal && g.Project == model.AllProjects {
			a.Roles = append(a.Roles, g.Role)
		}
	}
	a.Projects = rolesIn(access.InProjects(grants, a.Principal))
	return a
}

// rolesIn returns the highest role that the rights in each project amount to, or nil if there are
// none.
func rolesIn(projects map[string]access.Set) map[string]model.Role {
	if len(projects) == 0 {
		return nil
	}
	roles := make(map[string]model.Role, len(projects))
	for project, rights := range projects {
		roles[project] = rights.RoleIn()
	}
	return roles
}

func (s *Server) handleListTokens(rq request) error {
	opts, err := rq.readOptions()
	if err != nil {
		return err
	}
	list := []tokenAnswer{}
	_, err = rq.view(opts, func(r storage.Reader) error {
		list = list[:0]
		caller, err := rq.callerIn(r)
		if err != nil {
			return err
		}
		grants, err := storage.ListGrants(r)
		if err != nil {
			return err
		}
		tokens, err := storage.ListTokens(r)
		for _, t := range tokens {
			if governs(caller, t.Project) {
				list = append(list, newTokenAnswer(t, grants))
			}
		}
		return err
	})
	if err != nil {
		return err
	}
	return rq.answerValue(list)
}

// handleCreateToken creates a token and grants it a role in the same change. With first, it does so
// only if no access rights exist yet.
func (s *Server) handleCreateToken(rq request) error {
	var wanted struct {
		Name  string         `json:"name"`
		Role  model.Role     `json:"role"`
		TTL   model.Duration `json:"ttl"`
		First bool           `json:"first"`
		// Project is the project in which the role applies. Empty means all projects.
		Project string `json:"project"`
	}
	if err := rq.smallBody(&wanted); err != nil {
		return err
	}
	ttl := identity.DefaultLifetime
	if wanted.TTL != "" {
		ttl = wanted.TTL.Value()
	}
	switch {
	case len(wanted.Name) > maxTokenName || wanted.Name != "" && !isPlainText(wanted.Name):
		return invalidField("name", "name must be at most %d bytes of text in one line", maxTokenName)
	case wanted.Role != "" && !wanted.Role.Valid():
		return invalidField("role", "role must be one of %s, not %q", model.RoleNames(), printable([]byte(wanted.Role)))
	case ttl < time.Minute || ttl > identity.MaxLifetime:
		return invalidField("ttl", "ttl must be a duration from 1m to %dh, such as 720h, not %q", int(identity.MaxLifetime.Hours()), printable([]byte(wanted.TTL)))
	}
	var err error
	if wanted.Project, err = governed(callerOf(rq.ctx), wanted.Project); err != nil {
		return err
	}
	if wanted.Project != model.AllProjects {
		if problems := (model.Grant{Principal: "token:new", Role: wanted.Role, Project: wanted.Project}).Validate(); len(problems) > 0 {
			return model.Invalid(problems)
		}
	}
	var answer tokenAnswer
	err = rq.changeAccessAs(func(r storage.Reader, seen uint64, by *identity.Caller) (storage.Command, error) {
		if !governs(by, wanted.Project) {
			return nil, model.Errorf(model.CodeForbidden, "%s cannot create tokens %s", by.Principal, whereHolds(wanted.Project))
		}
		if err := checkProject(r, wanted.Project); err != nil {
			return nil, err
		}
		if wanted.First && seen != 0 {
			return nil, model.Errorf(model.CodeFailedPrecondition, "this control plane already has access rights set up; to add another admin: oprc-pm token create --role admin")
		}
		if wanted.Role != "" {
			if err := mayGive(by, wanted.Role, wanted.Project); err != nil {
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
		answer.Token = token
		return put, nil
	})
	if err != nil {
		return err
	}
	s.dropExpired(rq)
	return rq.answerSecret(answer)
}

// answerSecret sends a response that must not be cached.
func (rq request) answerSecret(answer tokenAnswer) error {
	rq.ctx.Response.Header.Set("Cache-Control", "no-store")
	return rq.answerValue(answer)
}

// dropExpired removes tokens that expired long ago, so that they do not pile up. It runs again with
// the next new token.
func (s *Server) dropExpired(rq request) {
	err := rq.changeAccess(func(r storage.Reader, seen uint64, _ Identity, _ access.Set) (storage.Command, error) {
		tokens, err := storage.ListTokens(r)
		if err != nil {
			return nil, err
		}
		c := storage.DeleteAccess{Seen: seen}
		for _, t := range tokens {
			if t.ManagedBy != model.ManagedByConfig && time.Since(t.ExpiresAt) > keptExpired {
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
		s.deps.Logger.Debug("expired tokens were not removed", "err", err)
	}
}

// errNothingToDo stops a change of rights that would change nothing.
var errNothingToDo = errors.New("nothing is to be changed")

// recordsOf returns the keys of a token and of the grants that belong only to it.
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

// handleRotateToken gives a token a second secret. The previous secret stays valid for another day.
func (s *Server) handleRotateToken(rq request) error {
	var answer tokenAnswer
	err := rq.changeToken(func(r storage.Reader, seen uint64, t model.AccessToken) (storage.Command, error) {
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
		answer.Token = token
		record, err := storage.NewTokenRecord(t)
		return storage.PutAccess{Seen: seen, Records: []storage.AccessRecord{record}}, err
	})
	if err != nil {
		return err
	}
	return rq.answerSecret(answer)
}

func (s *Server) handleRevokeToken(rq request) error {
	var answer tokenAnswer
	err := rq.changeToken(func(r storage.Reader, seen uint64, t model.AccessToken) (storage.Command, error) {
		answer = newTokenAnswer(t, nil)
		keys, err := recordsOf(r, t)
		return storage.DeleteAccess{Seen: seen, Keys: keys}, err
	})
	if err != nil {
		return err
	}
	return rq.answerValue(answer)
}

// changeToken changes the token named in the path.
func (rq request) changeToken(change func(r storage.Reader, seen uint64, t model.AccessToken) (storage.Command, error)) error {
	id, err := rq.pathParam("id")
	if err != nil {
		return err
	}
	return rq.changeAccessAs(func(r storage.Reader, seen uint64, by *identity.Caller) (storage.Command, error) {
		t, there, err := storage.ReadToken(r, id)
		if err != nil {
			return nil, err
		}
		if !there {
			return nil, model.Errorf(model.CodeNotFound, "token %q does not exist", id)
		}
		// A caller who rotates a token learns its new secret.
		grants, err := storage.ListGrants(r)
		if err != nil {
			return nil, err
		}
		if err := mayTake(by, t, grants); err != nil {
			return nil, err
		}
		if err := ours(t.ManagedBy); err != nil {
			return nil, err
		}
		return change(r, seen, t)
	})
}

// isPlainText reports whether a text can be shown in one line of a table.
func isPlainText(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) })
}
