package crm

import (
	"encoding/base64"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/oprc/oprc-pm/internal/auth/secretfile"
)

// Names of the files in a cluster's secrets folder. The last three match a Kubernetes TLS secret,
// so that one can be mounted unchanged.
const (
	secretToken    = "token"
	secretPassword = "password"
	secretCert     = "tls.crt"
	secretKey      = "tls.key"
	secretCA       = "ca.crt"
)

// credentials authenticate a call. Files are checked on each call, so that rotation needs no
// restart.
type credentials struct {
	auth            AuthConfig
	token, password *secretfile.File
	// dir is the folder of these files, or empty if there is none.
	dir string
	// fallback is the token to use if there is no other.
	fallback Secret
}

func newCredentials(cfg ClusterConfig) *credentials {
	c := &credentials{auth: cfg.Auth, fallback: cfg.FallbackToken, dir: cfg.SecretsDir}
	if cfg.SecretsDir != "" {
		c.token = secretfile.New(filepath.Join(cfg.SecretsDir, secretToken))
		c.password = secretfile.New(filepath.Join(cfg.SecretsDir, secretPassword))
	}
	return c
}

var (
	errNoToken    = errors.New("no bearer token is known on this node")
	errNoPassword = errors.New("no password is known on this node")
	errBadSecret  = errors.New("they contain characters that cannot be sent")
)

// authorization returns the value of the Authorization header, or "" if none should be sent. Its
// errors contain no secrets.
func (c *credentials) authorization() (string, error) {
	var value string
	switch c.auth.Type {
	case AuthNone, AuthCertificate:
		return "", nil
	case AuthBasic:
		password, err := secretOr(c.auth.Password, c.password)
		if err != nil {
			return "", err
		}
		if password == "" {
			return "", c.lacking(errNoPassword, secretPassword)
		}
		value = "Basic " + base64.StdEncoding.EncodeToString([]byte(c.auth.Username+":"+password))
	default:
		token, err := secretOr(c.auth.Token, c.token)
		if err != nil {
			return "", err
		}
		if token == "" {
			token = string(c.fallback)
		}
		switch {
		case token == "" && c.auth.Type == AuthUnset:
			return "", nil
		case token == "":
			return "", c.lacking(errNoToken, secretToken)
		}
		value = "Bearer " + token
	}
	if !headerSafe(value) {
		return "", errBadSecret
	}
	return value, nil
}

// hide removes the credentials from an error's text, because a CRM or a proxy in front of it may
// echo them.
func (c *credentials) hide(err error) error {
	var failed *CallError
	if !errors.As(err, &failed) {
		return err
	}
	value, _ := c.authorization()
	_, token, _ := strings.Cut(value, " ")
	secrets := []string{token}
	if c.auth.Type == AuthBasic {
		password, _ := secretOr(c.auth.Password, c.password)
		secrets = append(secrets, password)
	}
	for _, secret := range secrets {
		failed.Message = without(failed.Message, secret)
		if failed.Err == nil {
			continue
		}
		if text := failed.Err.Error(); without(text, secret) != text {
			failed.Err = &redactedError{failed.Err, without(text, secret)}
		}
	}
	return err
}

// redactedError wraps an error and replaces its text.
type redactedError struct {
	error
	text string
}

func (e *redactedError) Error() string { return e.text }
func (e *redactedError) Unwrap() error { return e.error }

// minMaskedPrefix is the length of the shortest prefix of a secret that is masked. Long texts are truncated, so they
// may contain only a prefix of a secret.
const minMaskedPrefix = 8

// without masks a secret in text, even if the secret was truncated.
func without(text, secret string) string {
	if secret == "" {
		return text
	}
	begin := secret[:min(len(secret), minMaskedPrefix)]
	var out strings.Builder
	for {
		at := strings.Index(text, begin)
		if at < 0 {
			return out.String() + text
		}
		out.WriteString(text[:at] + masked)
		text = text[at:]
		shown := len(begin)
		for shown < min(len(text), len(secret)) && text[shown] == secret[shown] {
			shown++
		}
		text = text[shown:]
	}
}

// secretOr returns secret if it is set, and otherwise the content of file.
func secretOr(secret Secret, file *secretfile.File) (string, error) {
	if secret != "" {
		return string(secret), nil
	}
	content, err := file.ReadOptional()
	if err != nil || content == nil {
		return "", err
	}
	return content.Text(), nil
}

// lacking wraps err with a hint that says where the user should put the missing secret.
func (c *credentials) lacking(err error, name string) error {
	if c.dir == "" {
		return fmt.Errorf("%w: give it in the settings of the cluster, or in a file %s below crm.secrets_dir", err, name)
	}
	return fmt.Errorf("%w: put it into %s", err, filepath.Join(c.dir, name))
}

// credentialsReason explains why credentials are unusable and names the file to check. Credential
// errors contain no secrets.
func credentialsReason(err error) string {
	return Printable("credentials cannot be used: " + err.Error())
}

// tlsReason explains which certificate or key is unusable, and why. An operator needs both to fix
// it.
func tlsReason(err error) string { return Printable("TLS settings cannot be used: " + err.Error()) }
