package config

import (
	"fmt"
	"log/slog"
)

// mask replaces a secret wherever it would be shown. Its length is constant, so it does not reveal
// the length of the secret.
const mask = "********"

// Secret is text that must not be shown, such as a token or a password. Formatting, logging or
// marshaling it always produces a mask (or nothing, if it is empty).
type Secret string

// Reveal returns the unmasked secret. Call it only where the real value is needed, such as to send it.
func (s Secret) Reveal() string { return string(s) }

// String returns the mask.
func (s Secret) String() string {
	if s == "" {
		return ""
	}
	return mask
}

// Format masks the secret for every verb, %#v and %x included.
func (s Secret) Format(f fmt.State, _ rune) { _, _ = f.Write([]byte(s.String())) }

// LogValue masks the secret in logs.
func (s Secret) LogValue() slog.Value { return slog.StringValue(s.String()) }

// MarshalText masks the secret in JSON and every other text encoding.
func (s Secret) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// MarshalYAML masks the secret in YAML.
func (s Secret) MarshalYAML() (any, error) { return s.String(), nil }

// UnmarshalText reads the secret as it is.
func (s *Secret) UnmarshalText(text []byte) error {
	*s = Secret(text)
	return nil
}
