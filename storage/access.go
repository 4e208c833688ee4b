package storage

import (
	"bytes"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// Prefixes of access records, without AccessPrefix.
const (
	grantRecords = "grants/"
	tokenRecords = "tokens/"
)

// AccessIndexKey holds the access index. It exists once any access record was ever written.
var AccessIndexKey = []byte("system/access_index")

// AccessIndex returns the index at which anyone's rights last changed, or 0 if there never were
// any. Creating a token changes no rights.
func AccessIndex(r Reader) (uint64, error) { return readNumber(r, AccessIndexKey) }

// HoldsAccess reports whether access control is set up in the state.
func HoldsAccess(r Reader) (bool, error) {
	value, err := r.Get(AccessIndexKey)
	return value != nil, err
}

// GrantRecord is the key of a grant's record.
func GrantRecord(id string) string { return grantRecords + id }

// TokenRecord is the key of a token's record.
func TokenRecord(id string) string { return tokenRecords + id }

// IsGrantRecord reports whether a record is a grant.
func IsGrantRecord(key string) bool { return strings.HasPrefix(key, grantRecords) }

// IsTokenRecord reports whether a record is a token.
func IsTokenRecord(key string) bool { return strings.HasPrefix(key, tokenRecords) }

// IsLogin reports whether a pair is the token of a signed-in user. Backups omit such tokens; the
// user signs in again.
func IsLogin(key, value []byte) bool {
	if !bytes.HasPrefix(key, []byte(AccessPrefix+tokenRecords)) {
		return false
	}
	t, err := model.ParseAccessToken(value)
	return err == nil && t.Person != ""
}

// ReadToken returns a token, and false when there is none of that id.
func ReadToken(r Reader, id string) (model.AccessToken, bool, error) {
	return readRecord(r, []byte(AccessPrefix+tokenRecords+id), model.ParseAccessToken)
}

// ListTokens returns all tokens, sorted by id.
func ListTokens(r Reader) ([]model.AccessToken, error) {
	return listRecords(r, AccessPrefix+tokenRecords, model.ParseAccessToken)
}

// ListGrants returns all grants.
func ListGrants(r Reader) ([]model.Grant, error) {
	return listRecords(r, AccessPrefix+grantRecords, model.ParseGrant)
}

// NewGrantRecord creates the record of a grant.
func NewGrantRecord(g model.Grant) (AccessRecord, error) {
	document, err := model.EncodeAccess(g)
	return AccessRecord{Key: GrantRecord(g.ID()), Document: document}, err
}

// NewTokenRecord creates the record of a token.
func NewTokenRecord(t model.AccessToken) (AccessRecord, error) {
	document, err := model.EncodeAccess(t)
	return AccessRecord{Key: TokenRecord(t.ID), Document: document}, err
}
