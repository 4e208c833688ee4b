package issuers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"golang.org/x/oauth2"
)

const (
	// deviceTimeout is the timeout for each request of a device sign-in.
	deviceTimeout = 30 * time.Second
	// These are intervals, in seconds, between polls for the result of a device sign-in: the default if the identity
	// provider (the issuer) names none, and the maximum to which failures increase it.
	defaultPollInterval = 5
	maxPollInterval     = 30
)

// SignInWithDeviceCode signs in a user whose browser is on another device. tell displays the URL to open, and the
// code to enter there.
func (f *Flow) SignInWithDeviceCode(ctx context.Context, tell func(url, code string)) (Tokens, error) {
	if f.oauth.Endpoint.DeviceAuthURL == "" {
		return Tokens{}, errors.New("the issuer does not support signing in from another device")
	}
	client := *f.client
	client.Timeout = deviceTimeout
	ctx = context.WithValue(ctx, oauth2.HTTPClient, &client)
	begun, err := f.oauth.DeviceAuth(ctx)
	if err != nil {
		return Tokens{}, exchangeError(err)
	}
	tell(cmp.Or(begun.VerificationURIComplete, begun.VerificationURI), begun.UserCode)
	expired := errors.New("the code expired before anybody signed in: start again")
	for {
		answer, err := f.oauth.DeviceAccessToken(ctx, begun)
		switch {
		case err == nil:
			return f.tokensOf(answer, "")
		case !begun.Expiry.IsZero() && !time.Now().Before(begun.Expiry):
			return Tokens{}, expired
		case ctx.Err() != nil || !temporary(err):
			return Tokens{}, exchangeError(err)
		}
		// The oauth2 library gives up at the first failure. RFC 8628, section 3.5, says to keep polling, but less
		// often.
		begun.Interval = max(begun.Interval, min(2*cmp.Or(begun.Interval, defaultPollInterval), maxPollInterval))
		expired = fmt.Errorf("the code expired: start again. The last failure: %w", exchangeError(err))
	}
}

// temporary reports whether the issuer was busy or unreachable, and made no decision.
func temporary(err error) bool {
	if refused, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		status := refused.Response.StatusCode
		return status >= http.StatusInternalServerError || status == http.StatusTooManyRequests ||
			status == http.StatusRequestTimeout || refused.ErrorCode == "temporarily_unavailable"
	}
	var network *url.Error
	return errors.As(err, &network)
}
