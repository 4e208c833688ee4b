package modules

import (
	"crypto/sha256"
	"encoding/hex"
	"io"
	"net/url"
	"strings"
)

// MaxSize limits a module's size, in bytes.
const MaxSize = 64 << 20

// IDOf returns the id of a module.
func IDOf(module []byte) string {
	sum := sha256.Sum256(module)
	return hex.EncodeToString(sum[:])
}

// Hash reads a module to its end, and returns its id and size.
func Hash(module io.Reader) (id string, size int64, err error) {
	sum := sha256.New()
	size, err = io.Copy(sum, module)
	return hex.EncodeToString(sum.Sum(nil)), size, err
}

// IsID reports whether a text is a well-formed id.
func IsID(text string) bool {
	return len(text) == 2*sha256.Size && strings.Trim(text, "0123456789abcdef") == ""
}

// IDFromURL returns the id that an http or https URL ends in. The rest of the URL does not matter,
// because the base URL may have changed since a document was stored.
func IDFromURL(moduleURL string) (id string, ok bool) {
	u, err := url.Parse(moduleURL)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" {
		return "", false
	}
	id = strings.ToLower(u.Path[strings.LastIndexByte(u.Path, '/')+1:])
	if !IsID(id) {
		return "", false
	}
	return id, true
}
