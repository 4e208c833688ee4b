package httpapi

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/auth/issuers"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Users sign in at one of the issuers in auth.issuers, and get an oprc-pm token for the identity
// that the issuer reports. This token works on every node, even while the issuer is down, and can
// be revoked.

// loginPath is where users sign in and out.
const loginPath = "/api/v1/login"

// maxLogins limits the login tokens of one user. The oldest token is deleted first.
const maxLogins = 10

var errNobodySignsIn = model.Errorf(model.CodeFailedPrecondition, "auth.mode is off: everybody may do everything, so there is no sign-in")

var errNoRoles = model.Errorf(model.CodeFailedPrecondition, "nobody has a role yet, so nobody can sign in: run oprc-pm access init first")

// refusesSignIn returns the reason why no sign-in can succeed, if there is one. Users see it before
// they are sent to their issuer.
func (rq request) refusesSignIn() error {
	switch {
	case rq.s.cfg.Auth == config.AuthOff:
		return errNobodySignsIn
	case !rq.s.isPrivate(rq.ctx):
		return model.Errorf(model.CodeForbidden, "the new token would be sent unencrypted: use HTTPS")
	}
	return nil
}

// handleListDoors lists where users can sign in. It is open to everyone.
func (s *Server) handleListDoors(rq request) error {
	doors := s.deps.Issuers.Doors()
	if err := rq.refusesSignIn(); err != nil {
		for i := range doors {
			doors[i].Refusal = err.Error()
		}
	} else if len(doors) > 0 && s.guard.HasNoAdmin(s.base) {
		rq.warn(errNoRoles.Error()) // only a warning: the first admin may be created while the user signs in
	}
	return rq.answerValue(doors)
}

// handleLogin exchanges an issuer's token for a login token.
func (s *Server) handleLogin(rq request) error {
	var shown issuers.Tokens
	if err := rq.smallBody(&shown); err != nil {
		return err
	}
	if shown.ID == "" {
		return invalidField("id_token", "id_token must be the ID token from the issuer's sign-in")
	}
	answer, err := rq.signIn(shown)
	if err != nil {
		return err
	}
	return rq.answerSecret(answer)
}

// signIn creates a login token for the user that an issuer identifies. From then on, that user is
// the request's caller.
func (rq request) signIn(shown issuers.Tokens) (answer tokenAnswer, err error) {
	if err := rq.refusesSignIn(); err != nil {
		return answer, err
	}
	ctx := rq.deadline(rq.s.live.Load().RequestTimeout)
	defer ctx.release()
	wrong, err := rq.s.wrongOf(rq)
	if err != nil {
		return answer, err
	}
	person, err := rq.s.deps.Issuers.SignIn(ctx, shown)
	if err != nil {
		if identity.Refused(err) {
			wrong.Allow() // counts the failure
			rq.s.metrics.refusals[whyBad].Inc()
			rq.challenge(true)
			return answer, unauthenticated(err)
		}
		return answer, err
	}
	caller, err := rq.s.guard.Person(ctx, person.Known)
	if err != nil {
		return answer, err
	}
	rq.ctx.SetUserValue(callerKey{}, caller)
	err = rq.changeAccess(func(r storage.Reader, seen uint64, _ Identity, _ access.Set) (storage.Command, error) {
		if seen == 0 {
			return nil, errNoRoles
		}
		t, token, err := identity.IssueLogin(person.Known, time.Now())
		if err != nil {
			return nil, err
		}
		answer = newTokenAnswer(t, nil)
		answer.Token = token
		if caller.Role != "" {
			answer.Roles = append(answer.Roles, caller.Role)
		}
		answer.Projects = rolesIn(caller.Projects)
		if person.NoGroups != "" && (len(answer.Roles)+len(answer.Projects) == 0 || groupsHaveRoles(r, person)) {
			answer.Warning = person.NoGroups
		}
		record, err := storage.NewTokenRecord(t)
		return storage.PutAccess{Seen: seen, Records: []storage.AccessRecord{record}}, err
	})
	if err != nil {
		return answer, err
	}
	if answer.Warning != "" {
		rq.s.logger(rq.ctx).Warn("a person signed in without groups", "principal", person.Principal, "told", answer.Warning)
	}
	rq.dropLogins(person.Principal, answer.ID)
	return answer, nil
}

// groupsHaveRoles reports whether any group of the user's issuer may have a role. If none has,
// missing groups do not matter.
func groupsHaveRoles(r storage.Reader, person issuers.Person) bool {
	issuer, _, _ := strings.Cut(person.Principal, ":")
	grants, err := storage.ListGrants(r)
	return err != nil || slices.ContainsFunc(grants, func(g model.Grant) bool { return strings.HasPrefix(g.Group, issuer+":") })
}

// dropLogins deletes the oldest tokens of a user who has too many. It never deletes the newest,
// although other tokens may have the same creation time to the second. If it fails, the next login
// tries again.
func (rq request) dropLogins(person, newest string) {
	err := rq.changeAccess(func(r storage.Reader, seen uint64, _ Identity, _ access.Set) (storage.Command, error) {
		tokens, err := storage.ListTokens(r)
		if err != nil {
			return nil, err
		}
		tokens = slices.DeleteFunc(tokens, func(t model.AccessToken) bool { return t.Person != person })
		slices.SortFunc(tokens, func(a, b model.AccessToken) int {
			switch newest {
			case a.ID:
				return -1
			case b.ID:
				return 1
			}
			return b.CreatedAt.Compare(a.CreatedAt)
		})
		c := storage.DeleteAccess{Seen: seen}
		for _, t := range tokens[min(len(tokens), maxLogins):] {
			c.Keys = append(c.Keys, storage.TokenRecord(t.ID))
		}
		if len(c.Keys) == 0 {
			return nil, errNothingToDo
		}
		return c, nil
	})
	if err != nil && !errors.Is(err, errNothingToDo) {
		rq.s.deps.Logger.Debug("old logins were not removed", "err", err)
	}
}

// handleLogout deletes the request's token if it is a login token. It also succeeds if nobody is
// signed in.
func (s *Server) handleLogout(rq request) error {
	caller, err := s.recognize(rq, rq.route)
	if err != nil && !identity.Refused(err) {
		return err
	}
	if caller != nil {
		rq.ctx.SetUserValue(callerKey{}, caller)
		err := rq.changeAccess(func(r storage.Reader, seen uint64, _ Identity, _ access.Set) (storage.Command, error) {
			t, there, err := storage.ReadToken(r, caller.Credential)
			if err != nil {
				return nil, err
			}
			if !there || t.Person == "" {
				return nil, errNothingToDo
			}
			return storage.DeleteAccess{Seen: seen, Keys: []string{storage.TokenRecord(t.ID)}}, nil
		})
		if err != nil && !errors.Is(err, errNothingToDo) {
			return err
		}
	}
	if len(rq.ctx.Request.Header.Cookie(loginCookie)) > 0 {
		rq.setCookie(loginCookie, "", 0, fasthttp.CookieSameSiteStrictMode)
	}
	return rq.answerValue(struct {
		Status string `json:"status"`
	}{"signed out"})
}
