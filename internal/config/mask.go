package config

import (
	"reflect"
	"slices"
	"strings"
)

// minMaskedLength is the minimum length of a secret that is masked in texts. A shorter one would
// match parts of too many words.
const minMaskedLength = 6

// Masker returns a function that hides all configured secrets, and passwords in URLs, in any text.
func (c Config) Masker() func(text string) string {
	var secrets []string
	collectSecrets(reflect.ValueOf(c), &secrets)
	if key := c.Backup.S3.AccessKey; len(key) >= minMaskedLength { // half of a credential
		secrets = append(secrets, key)
	}
	// Mask the longest first, because one secret may contain another.
	slices.SortFunc(secrets, func(a, b string) int { return len(b) - len(a) })
	pairs := make([]string, 0, 2*len(secrets))
	for _, secret := range secrets {
		pairs = append(pairs, secret, mask)
	}
	known := strings.NewReplacer(pairs...)
	return func(text string) string {
		var out strings.Builder
		for line := range strings.Lines(known.Replace(text)) {
			out.WriteString(MaskURLs(line))
		}
		return out.String()
	}
}

// collectSecrets collects the secrets in a value, recursively.
func collectSecrets(v reflect.Value, found *[]string) {
	switch v.Kind() {
	case reflect.String:
		if secret, ok := v.Interface().(Secret); ok && len(secret) >= minMaskedLength {
			*found = append(*found, secret.Reveal())
		}
	case reflect.Struct:
		for _, field := range v.Fields() {
			collectSecrets(field, found)
		}
	case reflect.Map:
		for _, item := range v.Seq2() {
			collectSecrets(item, found)
		}
	}
}
