package identity

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"math/big"
	"strings"
)

// A token has the form oprc_ID_SECRET. ID identifies it, also in lists and logs. SECRET is 256
// random bits followed by a six-character checksum of everything before it. The checksum reveals a
// mistyped token without a lookup, and lets secret scanners recognize a leaked one. Only the
// token's SHA-256 is stored; with that many random bits, a slower hash is unnecessary.
const (
	tokenPrefix = "oprc" + separator
	separator   = "_"
	secretBits  = 256
	// secretLength is the number of base62 characters needed for secretBits, and checksumLength is the number needed
	// for a 32-bit checksum.
	secretLength   = 43
	checksumLength = 6
	idLength       = 12
)

// base62Digits are the characters that encode a token's secret and checksum. All are alphanumeric, so tools treat a
// token as one word.
const base62Digits = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"

// Hash is the SHA-256 of a credential.
type Hash [sha256.Size]byte

// HashOf returns the hash by which a credential is recognized.
func HashOf(credential []byte) Hash { return sha256.Sum256(credential) }

// String returns the hash in its stored form.
func (h Hash) String() string { return hex.EncodeToString(h[:]) }

// ErrMalformed means that a text is not an oprc-pm token. It does not quote the text, which may be a secret.
var ErrMalformed = errors.New("not an oprc-pm token: expected Authorization: Bearer " + tokenPrefix + "…")

var errMistyped = fmt.Errorf("%w; its checksum does not match, so it is mistyped or cut off", ErrMalformed)

// NewID generates a random token id.
func NewID() string { return strings.ToLower(rand.Text()[:idLength]) }

// NewToken generates a random token with the given id.
func NewToken(id string) (string, error) {
	secret, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), secretBits))
	if err != nil {
		return "", fmt.Errorf("generate a secret: %w", err)
	}
	text := tokenPrefix + id + separator + encodeBase62(secret, secretLength)
	return text + checksum(text), nil
}

func checksum(text string) string {
	return encodeBase62(new(big.Int).SetUint64(uint64(crc32.ChecksumIEEE([]byte(text)))), checksumLength)
}

// encodeBase62 encodes n with exactly length characters.
func encodeBase62(n *big.Int, length int) string {
	out := make([]byte, length)
	base, digit := big.NewInt(int64(len(base62Digits))), new(big.Int)
	for i := length - 1; i >= 0; i-- {
		n, digit = new(big.Int).DivMod(n, base, digit)
		out[i] = base62Digits[digit.Int64()]
	}
	return string(out)
}

// ValidID reports whether a text is a well-formed token id.
func ValidID(id string) bool {
	return len(id) == idLength && !strings.ContainsFunc(id, func(c rune) bool { return (c < 'a' || c > 'z') && (c < '0' || c > '9') })
}

// LooksLikeToken reports whether a text is meant as a token, even if it is mistyped. That covers oprc-pm tokens, and
// JWTs from an external identity provider.
func LooksLikeToken(text string) bool { return strings.HasPrefix(text, tokenPrefix) || isSigned(text) }

// IDOf returns a token's id, or an error if the text is not a well-formed token.
func IDOf(token string) (string, error) {
	rest, ours := strings.CutPrefix(token, tokenPrefix)
	id, secret, both := strings.Cut(rest, separator)
	if !ours || !both || len(id) != idLength || len(secret) != secretLength+checksumLength {
		return "", ErrMalformed
	}
	if !ValidID(id) {
		return "", ErrMalformed
	}
	end := len(token) - checksumLength
	if checksum(token[:end]) != token[end:] {
		return "", errMistyped
	}
	return id, nil
}
