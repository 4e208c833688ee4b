package sim

import (
	"crypto/subtle"
	"encoding/base64"
	"net/http"
)

// Auth is the authentication that callers must provide. Every field that is set is required; the
// zero value admits all callers.
type Auth struct {
	// Token is expected as "Bearer TOKEN".
	Token string
	// Username and Password are expected as basic authentication.
	Username, Password string
	// RequireClientCert requires a client certificate signed by the authorities of Config.TLS.
	RequireClientCert bool
}

// callerCredentials holds the credentials that a caller presented.
type callerCredentials struct {
	authorization string
	// verified means that the caller presented a trusted certificate.
	verified bool
}

// SetAuth replaces the required authentication.
func (s *Sim) SetAuth(a Auth) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.auth = a
}

// admit rejects callers without the required credentials.
func (s *Sim) admit(c callerCredentials) error {
	s.mu.Lock()
	a := s.auth
	s.mu.Unlock()
	denied := &refusal{http.StatusUnauthorized, "unauthorized", "the caller did not prove who it is"}
	if a.RequireClientCert && !c.verified {
		return denied
	}
	want := ""
	switch {
	case a.Token != "":
		want = "Bearer " + a.Token
	case a.Username != "" || a.Password != "":
		want = "Basic " + base64.StdEncoding.EncodeToString([]byte(a.Username+":"+a.Password))
	default:
		return nil
	}
	if subtle.ConstantTimeCompare([]byte(c.authorization), []byte(want)) != 1 {
		return denied
	}
	return nil
}
