package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"github.com/oprc/oprc-pm/internal/auth/ownersocket"
)

// socketScheme begins the URL of a node's socket; a path follows.
const socketScheme = "unix://"

// An endpoint holds what is needed to send requests to one server.
type endpoint struct {
	// base is the URL prefix of the requests to the server.
	base string
	// user holds the user name and password from the server's URL, or nil.
	user *url.Userinfo
	http *http.Client
	// owned is true if the http.Client was created for this endpoint alone, which is the case for a Unix socket.
	owned bool
}

// newServer parses the URL of a server. name is the URL without credentials, for messages.
func (c *Client) newServer(text string) (name string, s endpoint, err error) {
	if path, socket := strings.CutPrefix(strings.TrimSpace(text), socketScheme); socket {
		if path == "" {
			return "", s, fmt.Errorf("%q names no socket: write %s/var/lib/oprc-pm/%s", text, socketScheme, ownersocket.Name)
		}
		transport := &http.Transport{
			MaxIdleConnsPerHost: 64,
			DialContext:         func(ctx context.Context, _, _ string) (net.Conn, error) { return ownersocket.Dial(ctx, path) },
		}
		return socketScheme + path, endpoint{base: "http://localhost", http: &http.Client{Transport: transport, CheckRedirect: refuseRedirects}, owned: true}, nil
	}
	name, user, err := baseURL(text)
	if err != nil {
		return "", s, err
	}
	if c.cfg.Token != "" || c.cfg.TokenSource != nil {
		if user != nil {
			return "", s, fmt.Errorf("the URL of %s contains a user name, and there is a token: only one of them can be sent", name)
		}
		if !private(name) {
			return "", s, fmt.Errorf("%s is not encrypted, and others could read the token on its way: use https://", name)
		}
	}
	return name, endpoint{base: name, user: user, http: c.http}, nil
}

// private reports whether traffic to a URL is safe from eavesdropping.
func private(base string) bool {
	u, err := url.Parse(base)
	if err != nil {
		return false
	}
	ip, err := netip.ParseAddr(u.Hostname())
	return u.Scheme == "https" || u.Hostname() == "localhost" || err == nil && ip.Unmap().IsLoopback()
}

// refuseRedirects refuses redirects, so that requests and their credentials reach only the intended server.
func refuseRedirects(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }

// authorize adds credentials to a request, unless it already has an Authorization header. Requests over a Unix socket
// need none.
func (c *Client) authorize(r *http.Request, s endpoint) error {
	switch {
	case r.Header.Get("Authorization") != "" || s.owned:
		return nil
	case s.user != nil:
		password, _ := s.user.Password()
		r.SetBasicAuth(s.user.Username(), password)
		return nil
	}
	token := c.cfg.Token
	if c.cfg.TokenSource != nil {
		var err error
		if token, err = c.cfg.TokenSource(r.Context()); err != nil {
			return &credentialError{fmt.Errorf("get the token: %w", err)}
		}
	}
	if strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return &credentialError{errors.New("the token contains invalid characters, such as spaces or line breaks")}
	}
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	return nil
}

// credentialError means that a request was not sent because there is no usable token. Trying
// another server would not help.
type credentialError struct{ error }

// Unwrap returns the cause.
func (e *credentialError) Unwrap() error { return e.error }
