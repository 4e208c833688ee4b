package pki

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
)

// A gossip key file has one key per line, in base64. The first key encrypts outgoing messages, and
// all keys decrypt incoming ones. Empty lines and lines that start with # are ignored.

// gossipKeyBytes is the size of new keys: AES-256.
const gossipKeyBytes = 32

// NewGossipKey generates a key, formatted as a line of the file.
func NewGossipKey() string {
	key := make([]byte, gossipKeyBytes)
	rand.Read(key)
	return base64.StdEncoding.EncodeToString(key)
}

// ParseGossipKeys parses a gossip key file. Its errors give the line number and never quote a key.
func ParseGossipKeys(text string) ([][]byte, error) {
	var keys [][]byte
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		key, err := base64.StdEncoding.DecodeString(line)
		if size := len(key); err != nil || size != 16 && size != 24 && size != gossipKeyBytes {
			return nil, fmt.Errorf("line %d is not a key: it must be 16, 24 or 32 random bytes in base64, as `oprc-pm tls gossip-key` prints them", i+1)
		}
		keys = append(keys, key)
	}
	if len(keys) == 0 {
		return nil, errors.New("holds no key; `oprc-pm tls gossip-key` creates one")
	}
	return keys, nil
}

// Fingerprint identifies a key without revealing it.
func Fingerprint(key []byte) string {
	sum := sha256.Sum256(append([]byte("oprc-pm gossip key\x00"), key...))
	return hex.EncodeToString(sum[:6])
}
