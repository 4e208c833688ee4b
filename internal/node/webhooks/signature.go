package webhooks

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

const (
	secretPrefix = "whsec_"
	// minSecretBytes and maxSecretBytes are the limits that Standard Webhooks sets, in bytes.
	minSecretBytes = 24
	maxSecretBytes = 64
)

// parseSecrets parses the secrets in a file, one per line. Errors do not quote them.
func parseSecrets(text string) ([][]byte, error) {
	var secrets [][]byte
	for number, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		if line == "" {
			continue
		}
		secret, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(line, secretPrefix))
		if err != nil || len(secret) < minSecretBytes || len(secret) > maxSecretBytes {
			return nil, fmt.Errorf("line %d is not a secret, which must be %s followed by %d to %d bytes in base64: create one with echo whsec_$(openssl rand -base64 32)",
				number+1, secretPrefix, minSecretBytes, maxSecretBytes)
		}
		secrets = append(secrets, secret)
	}
	if len(secrets) == 0 {
		return nil, errors.New("there is no secret in it")
	}
	return secrets, nil
}

// sign builds the webhook-signature header. It has one signature per secret, so a receiver needs to
// know only one of them.
func sign(secrets [][]byte, id string, at time.Time, body []byte) string {
	signatures := make([]string, len(secrets))
	for i, secret := range secrets {
		mac := hmac.New(sha256.New, secret)
		mac.Write([]byte(id + "." + strconv.FormatInt(at.Unix(), 10) + "."))
		mac.Write(body)
		signatures[i] = "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil))
	}
	return strings.Join(signatures, " ")
}
