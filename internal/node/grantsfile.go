package node

import (
	"bytes"
	"context"
	"encoding/hex"
	"fmt"
	"os"
	"time"

	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

const (
	// grantsInterval is how often the leader reads the file that the setting auth.grants_file names. The file lists
	// grants, which give roles to users and groups.
	grantsInterval = 10 * time.Second
	// grantsSettle is how long new content of the grants file must stay unchanged before it is used.
	grantsSettle = time.Second
)

// readSettled reads a file that another process may be writing. If the content differs from known, it rereads the file
// until the content is stable. A half-written grants file may still be valid, and applying it would revoke the grants
// that it lacks.
func readSettled(ctx context.Context, path string, known []byte) ([]byte, error) {
	data, err := os.ReadFile(path)
	for err == nil && (known == nil || !bytes.Equal(data, known)) {
		before := data
		if !wait.For(ctx, grantsSettle) {
			return nil, ctx.Err()
		}
		if data, err = os.ReadFile(path); bytes.Equal(data, before) {
			break
		}
	}
	return data, err
}

// keepGrants keeps the grants in sync with auth.grants_file while this node is the leader. An
// unreadable file changes nothing.
func (s *Service) keepGrants(ctx context.Context, term uint64) {
	path := s.cfg.Auth.GrantsFile
	if path == "" {
		s.warnNoAdmin(ctx)
		return
	}
	var kept []byte
	told := ""
	for {
		data, err := readSettled(ctx, path, kept)
		if err == nil && (kept == nil || !bytes.Equal(data, kept)) {
			if err = s.applyGrants(ctx, term, data); err == nil {
				kept = append([]byte{}, data...)
				s.logger.Info("grants match auth.grants_file", "file", path)
			}
		}
		switch {
		case err == nil:
			told = ""
		case ctx.Err() == nil && err.Error() != told:
			told = err.Error()
			s.logger.Error("auth.grants_file could not be applied", "file", path, "err", err)
		}
		if !wait.For(ctx, grantsInterval) {
			return
		}
	}
}

// warnNoAdmin logs what to do if authentication is enforced and nobody has access yet.
func (s *Service) warnNoAdmin(ctx context.Context) {
	if s.cfg.Auth.Mode != config.AuthEnforce {
		return
	}
	held, err := storage.Query(ctx, s.backend.store, storage.ReadOptions{Consistency: storage.Stale}, storage.HoldsAccess)
	if err == nil && !held {
		// The message suggests a restore first, because the access tokens in a backup can no longer be restored once a
		// first admin has been created.
		s.logger.Warn("no admin exists yet, so every request is refused: restore a backup if there is one, or else make an admin, on this machine",
			"restore", "oprc-pm cluster snapshot restore FILE --data-dir "+shell.Quote(s.cfg.Cluster.DataDir),
			"make_admin", "oprc-pm access init --data-dir "+shell.Quote(s.cfg.Cluster.DataDir))
	}
}

func (s *Service) applyGrants(ctx context.Context, term uint64, data []byte) error {
	grants, tokens, err := readGrants(data)
	if err != nil {
		return err
	}
	return identity.ReconcileConfigured(ctx, s.backend.store, term, grants, tokens, time.Now())
}

// readGrants reads and checks the content of auth.grants_file.
func readGrants(data []byte) (grants []model.Grant, tokens []model.AccessToken, err error) {
	file, err := config.ReadGrants(data)
	if err != nil {
		return nil, nil, err
	}
	for i, f := range file.Grants {
		g := model.Grant{Principal: f.Principal, Group: f.Group, Role: model.Role(f.Role), Project: model.AllProjects}
		if problems := g.Validate(); len(problems) > 0 {
			return nil, nil, fmt.Errorf("grants[%d]: %w", i, model.Invalid(problems))
		}
		grants = append(grants, g)
	}
	for i, f := range file.Tokens {
		if sum, err := hex.DecodeString(f.SHA256); err != nil || len(sum) != len(identity.Hash{}) || !identity.ValidID(f.ID) || f.ExpiresAt.IsZero() {
			return nil, nil, fmt.Errorf("tokens[%d]: id, sha256 and expires_at must be those that `oprc-pm token create --grants-file` writes", i)
		}
		tokens = append(tokens, model.AccessToken{ID: f.ID, Name: f.Name, Secrets: []model.TokenSecret{{SHA256: f.SHA256}}, ExpiresAt: f.ExpiresAt.UTC()})
	}
	return grants, tokens, nil
}
