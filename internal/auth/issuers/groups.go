package issuers

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
)

// groups parses a token's groups claim, which is a list of names or a single name, and prefixes each name with the
// issuer's name.
func (i *issuer) groups(claim json.RawMessage) ([]string, error) {
	var names []string
	if len(claim) > 0 && json.Unmarshal(claim, &names) != nil {
		names = []string{""}
		if json.Unmarshal(claim, &names[0]) != nil {
			return nil, untrustedTokenError("its claim %s is not a list of names", i.cfg.GroupsClaim)
		}
	}
	groups := make([]string, 0, len(names))
	for _, name := range names {
		groups = append(groups, i.name+":"+name)
	}
	return groups, nil
}

// has reports whether a claim is present. An empty list counts; null does not.
func has(claims map[string]json.RawMessage, name string) bool {
	return len(claims[name]) > 0 && string(claims[name]) != "null"
}

// groupsFromUserInfo finds the groups of a user whose ID token lists none. Its error tells the user why
// the groups are unknown.
func (i *issuer) groupsFromUserInfo(ctx context.Context, token *verifiedToken, accessToken string) ([]string, error) {
	claim := i.cfg.GroupsClaim
	var elsewhere map[string]json.RawMessage
	_ = json.Unmarshal(token.claims["_claim_names"], &elsewhere) // most tokens have none
	if has(elsewhere, claim) || claim == "groups" && has(token.claims, "hasgroups") {
		return nil, errors.New("you are in more groups than its tokens hold. Its admin can limit the claim to the groups that are assigned to this application")
	}
	claims, err := i.userInfo(ctx, token, accessToken)
	if err != nil {
		return nil, fmt.Errorf("the ID token has no claim %s, and UserInfo failed: %w", claim, err)
	}
	if !has(claims, claim) {
		return nil, fmt.Errorf("it sent no claim %s. If you are in groups, an admin can check scopes and groups_claim in auth.issuers.%s", claim, i.name)
	}
	return i.groups(claims[claim])
}

// userInfo fetches the claims of a token's user from the issuer (OpenID Connect Core 5.3). It
// returns none without an access token, or if the issuer has no such endpoint.
func (i *issuer) userInfo(ctx context.Context, token *verifiedToken, accessToken string) (claims map[string]json.RawMessage, err error) {
	if accessToken == "" {
		return claims, nil
	}
	// The caller of our API supplies both the ID token and the access token, so check that they belong together. An
	// access token that was issued to another OAuth client may show different groups.
	if token.AccessTokenHash != "" && token.VerifyAccessToken(accessToken) != nil {
		return nil, errors.New("the access token does not belong to this sign-in (at_hash)")
	}
	ctx, cancel := context.WithTimeout(ctx, issuerTimeout)
	defer cancel()
	client, err := i.endpoint.client()
	if err != nil {
		return nil, err
	}
	defer client.CloseIdleConnections()
	a, err := fetchDiscoveryDocument(ctx, client, i.cfg.URL)
	if err != nil || a.UserInfoURL == "" {
		return nil, err
	}
	if err := checkEncrypted(i.cfg.URL, a.UserInfoURL); err != nil {
		return nil, err
	}
	document, err := get(ctx, client, a.UserInfoURL, accessToken)
	if document = bytes.TrimSpace(document); err == nil && !bytes.HasPrefix(document, []byte("{")) {
		document, err = (&signatureVerifier{keys: i.keys}).VerifySignature(ctx, string(document)) // responses may be signed
	}
	if err != nil {
		return nil, err
	}
	var subject string
	if json.Unmarshal(document, &claims) != nil || json.Unmarshal(claims["sub"], &subject) != nil || subject != token.Subject {
		return nil, errors.New("the answer is not about this person (sub)")
	}
	return claims, nil
}
