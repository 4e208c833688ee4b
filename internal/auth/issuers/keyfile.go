package issuers

import (
	"context"
	"fmt"
	"log/slog"
	"sync"

	"github.com/go-jose/go-jose/v4"

	"github.com/oprc/oprc-pm/internal/auth/secretfile"
	"github.com/oprc/oprc-pm/model"
)

// keyFile holds an issuer's public keys that are read from a file (jwks_file), for an issuer that the node cannot
// reach.
type keyFile struct {
	path   string
	file   *secretfile.File
	logger *slog.Logger

	// mu guards all below.
	mu sync.Mutex
	// read is the file's content at the last read. keys come from the last content that had usable keys.
	read *secretfile.Content
	keys []jose.JSONWebKey
	err  error
}

func newKeyFile(path string, logger *slog.Logger) *keyFile {
	return &keyFile{path: path, file: secretfile.New(path), logger: logger}
}

// find implements keySet. If the file is unusable, the previous keys stay in effect.
func (k *keyFile) find(_ context.Context, id string) ([]jose.JSONWebKey, error) {
	content, err := k.file.Read()
	k.mu.Lock()
	defer k.mu.Unlock()
	if err == nil && content != k.read {
		var keys []jose.JSONWebKey
		if keys, err = parseKeys(content.Data); err == nil {
			k.keys = keys
		}
		k.read = content
	} else if err == nil {
		err = k.err
	}
	if err != nil && (k.err == nil || k.err.Error() != err.Error()) {
		k.logger.Warn("the keys of an issuer cannot be read; the previous keys stay in effect", "file", k.path, "err", err)
	}
	k.err = err
	if k.keys == nil {
		return nil, &model.Error{Code: model.CodeUnavailable, Err: err, Message: fmt.Sprintf("the keys in jwks_file (%s) cannot be read: the log of this node says why", k.path)}
	}
	return matching(k.keys, id), nil
}

// findNewer implements keySet. It never has newer keys, because it is called right after find, which has just read the
// file.
func (*keyFile) findNewer(context.Context, string) ([]jose.JSONWebKey, error) { return nil, nil }

// run implements keySet: the file is read when it is needed.
func (*keyFile) run(context.Context) {}
