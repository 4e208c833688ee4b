package config

import (
	"errors"
	"fmt"
	"reflect"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/oprc/oprc-pm/model"
)

// GrantsFile is the content of auth.grants_file.
type GrantsFile struct {
	Grants []FileGrant `yaml:"grants,omitempty"`
	Tokens []FileToken `yaml:"tokens,omitempty"`
}

// FileGrant gives a role to a principal.
type FileGrant struct {
	Principal string `yaml:"principal,omitempty"`
	Group     string `yaml:"group,omitempty"`
	Role      string `yaml:"role"`
}

// FileToken is a token, identified by its SHA-256 hash.
type FileToken struct {
	ID        string    `yaml:"id"`
	Name      string    `yaml:"name,omitempty"`
	SHA256    string    `yaml:"sha256"`
	ExpiresAt time.Time `yaml:"expires_at"`
}

// ReadGrants parses the content of auth.grants_file, which may be YAML, JSON or TOML. An unknown key is an error,
// reported with its line. An empty file is an error too: it may have been written while the disk was full, and that
// accident must not revoke all roles.
func ReadGrants(data []byte) (GrantsFile, error) {
	var f GrantsFile
	const name = "read grants"
	document, err := parseDocument(name, data)
	if err != nil {
		return f, fmt.Errorf("%s: %w", name, err)
	}
	if document == nil {
		return f, fmt.Errorf("%s: it is empty; to revoke all grants, write grants: []", name)
	}
	r := reader{name: name, open: map[*model.Tree]bool{}, lookup: lookupIn(nil), note: func(string, string) {}}
	r.section(document, reflect.ValueOf(&f).Elem(), "", "")
	return f, errors.Join(r.errs...)
}

// YAML encodes the grants file as YAML.
func (f GrantsFile) YAML() ([]byte, error) {
	text, err := yaml.Marshal(f)
	if err != nil {
		return nil, fmt.Errorf("write grants: %w", err)
	}
	return text, nil
}
