package auth

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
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

// LoginPath is where users sign in and out.
const LoginPath = "/api/v1/login"

// MaxLogins limits the login tokens of one user. The oldest token is deleted first.
const MaxLogins = 10

// signInDisabledError returns the error for a sign-in while authentication is off for the request.
func signInDisabledError(rq web.Request) error {
	return model.Errorf(model.CodeFailedPrecondition, "auth.mode is %s: you may do everything, so there is no sign-in", describeOff(rq))
}

var errNoRoles = model.Errorf(model.CodeFailedPrecondition, "nobody has a role yet, so nobody can sign in: run oprc-pm access init first")

// refusesSignIn returns the reason why no sign-in can succeed, if there is one. Users see it before
// they are sent to their issuer.
func refusesSignIn(rq web.Request) error {
	switch {
	case web.AuthMode(rq) == config.AuthOff:
		return signInDisabledError(rq)
	case !isPrivate(rq.Node, rq.Ctx):
		return model.Errorf(model.CodeForbidden, "the new token would be sent unencrypted: use HTTPS")
	}
	return nil
}

// ListLoginProviders lists the issuers at which users can sign in. It requires no credentials.
func ListLoginProviders(rq web.Request) error {
	doors := rq.Node.Issuers.LoginOptions()
	if err := refusesSignIn(rq); err != nil {
		for i := range doors {
			doors[i].Refusal = err.Error()
		}
	} else if len(doors) > 0 && rq.Node.Authenticator.HasNoAdmin(rq.Node.Base) {
		rq.Warn(errNoRoles.Error()) // only a warning: the first admin may be created while the user signs in
	}
	return rq.AnswerValue(doors)
}

// Login exchanges an issuer's token for a login token.
func (h *Handlers) Login(rq web.Request) error {
	var shown issuers.Tokens
	if err := rq.DecodeOptionalBody(&shown); err != nil {
		return err
	}
	if shown.ID == "" {
		return web.InvalidField("id_token", "id_token must be the ID token from the issuer's sign-in")
	}
	answer, err := h.signIn(rq, shown)
	if err != nil {
		return err
	}
	return answerSecret(rq, answer)
}

// signIn creates a login token for the user that an issuer identifies. From then on, that user is
// the request's caller.
func (h *Handlers) signIn(rq web.Request, shown issuers.Tokens) (answer model.TokenInfo, err error) {
	if err := refusesSignIn(rq); err != nil {
		return answer, err
	}
	ctx := rq.TimeoutContext(rq.Node.LiveConfig.Load().RequestTimeout)
	defer ctx.Release()
	wrong, err := h.badCredentialsLimiter(rq)
	if err != nil {
		return answer, err
	}
	person, err := rq.Node.Issuers.SignIn(ctx, shown)
	if err != nil {
		if identity.IsCredentialRejected(err) {
			wrong.Allow() // counts the failure
			rq.Node.Counters.Refusals[web.RefusalBadCredentials].Inc()
			rq.SetAuthChallenge(true)
			return answer, web.Unauthenticated(err)
		}
		return answer, err
	}
	caller, err := rq.Node.Authenticator.CallerForUser(ctx, person.ExternalUser)
	if err != nil {
		return answer, err
	}
	rq.Ctx.SetUserValue(web.CallerKey{}, caller)
	err = changeAccess(rq, func(r storage.Reader, seen uint64, _ web.Identity, _ access.Set) (storage.Command, error) {
		if seen == 0 {
			return nil, errNoRoles
		}
		t, token, err := identity.IssueLogin(person.ExternalUser, time.Now())
		if err != nil {
			return nil, err
		}
		answer = newTokenAnswer(t, nil)
		answer.Secret = token
		if caller.Role != "" {
			answer.Roles = append(answer.Roles, caller.Role)
		}
		answer.Projects = rolesIn(caller.Projects)
		if person.GroupsWarning != "" && (len(answer.Roles)+len(answer.Projects) == 0 || groupsHaveRoles(r, person)) {
			answer.Warning = person.GroupsWarning
		}
		record, err := storage.NewTokenRecord(t)
		return storage.PutAccess{Seen: seen, Records: []storage.AccessRecord{record}}, err
	})
	if err != nil {
		return answer, err
	}
	if answer.Warning != "" {
		rq.Node.LoggerFor(rq.Ctx).Warn("a person signed in without groups", "principal", person.Principal, "told", answer.Warning)
	}
	dropLogins(rq, person.Principal, answer.ID)
	return answer, nil
}

// groupsHaveRoles reports whether a role may have been granted to any group from the user's issuer. If not, the user
// loses no rights when the issuer fails to report the user's groups, and needs no warning.
func groupsHaveRoles(r storage.Reader, person issuers.SignedInUser) bool {
	issuer, _, _ := strings.Cut(person.Principal, ":")
	grants, err := storage.ListGrants(r)
	return err != nil || slices.ContainsFunc(grants, func(g model.Grant) bool { return strings.HasPrefix(g.Group, issuer+":") })
}

// dropLogins deletes a user's oldest login tokens, so that at most MaxLogins remain. newest is the ID of the token just
// issued. That token is always kept, even if others were created in the same second. If the deletion fails, the next
// login tries again.
func dropLogins(rq web.Request, person, newest string) {
	err := changeAccess(rq, func(r storage.Reader, seen uint64, _ web.Identity, _ access.Set) (storage.Command, error) {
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
		for _, t := range tokens[min(len(tokens), MaxLogins):] {
			c.Keys = append(c.Keys, storage.TokenRecord(t.ID))
		}
		if len(c.Keys) == 0 {
			return nil, errNothingToDo
		}
		return c, nil
	})
	if err != nil && !errors.Is(err, errNothingToDo) {
		rq.Node.Logger.Debug("old logins were not removed", "err", err)
	}
}

// Logout deletes the request's token if it is a login token. It also succeeds if nobody is
// signed in.
func (h *Handlers) Logout(rq web.Request) error {
	caller, err := h.authenticate(rq, rq.Route)
	if err != nil && !identity.IsCredentialRejected(err) {
		return err
	}
	if caller != nil {
		rq.Ctx.SetUserValue(web.CallerKey{}, caller)
		err := changeAccess(rq, func(r storage.Reader, seen uint64, _ web.Identity, _ access.Set) (storage.Command, error) {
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
	if len(rq.Ctx.Request.Header.Cookie(web.LoginCookie)) > 0 {
		rq.SetCookie(web.LoginCookie, "", 0, fasthttp.CookieSameSiteStrictMode)
	}
	return rq.AnswerValue(struct {
		Status string `json:"status"`
	}{"signed out"})
}
