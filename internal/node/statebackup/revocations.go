package statebackup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/internal/destination"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/backup"
)

// A new control plane takes over the tokens and roles of the backup that it restores, so a restore could bring back a
// revoked credential. The leader therefore creates a backup whenever a token or role is revoked. It detects revocations
// by comparing states, not by being notified by request handlers. This covers every way to revoke, and also a leader
// that died between the revocation and the backup.

const (
	// revocationCheckInterval is how often the leader checks for revocations, if the state has changed.
	revocationCheckInterval = 2 * time.Second
	// revocationPause is the minimum time between two backups after revocations, so that replacing the tokens of a
	// whole fleet causes only a few backups.
	revocationPause = 5 * time.Second
)

// credentialSet is the set of tokens and roles in a state.
type credentialSet map[string]bool

// add adds to c the tokens and roles that one key-value pair of the state contains.
func (c credentialSet) add(key, value []byte) error {
	if cluster, isSite := strings.CutPrefix(string(key), storage.SitePrefix); isSite {
		site, err := storage.ParseSite(cluster, value)
		for _, hash := range []string{site.Token, site.NextToken} {
			if hash != "" {
				c[hash] = true
			}
		}
		return err
	}
	record, isAccess := strings.CutPrefix(string(key), storage.AccessPrefix)
	switch {
	case !isAccess, storage.IsLogin(key, value): // no backup has a login
	case storage.IsGrantRecord(record):
		c[record] = true
	case storage.IsTokenRecord(record):
		token, err := model.ParseAccessToken(value)
		for _, secret := range token.Secrets {
			c[fmt.Sprint(secret.SHA256, secret.ExpiresAt)] = true // a rotation revokes by an earlier end
		}
		return err
	}
	return nil
}

// exceeds reports whether c has a credential that is missing from present.
func (c credentialSet) exceeds(present credentialSet) bool {
	for one := range c {
		if !present[one] {
			return true
		}
	}
	return false
}

// accessState is a snapshot of the tokens and roles, which the leader takes at each check for revocations.
type accessState struct {
	credentials credentialSet
	// index is the Raft log index at which the state was read.
	index uint64
	// accessIndex changes with each write to tokens and roles, and sites is the number of sites. Comparing them also
	// reveals a token that was created and revoked between two checks, which credentials would not show.
	accessIndex uint64
	sites       int
}

func (s accessState) equals(other accessState) bool {
	return s.accessIndex == other.accessIndex && s.sites == other.sites && maps.Equal(s.credentials, other.credentials)
}

func (m *Manager) readAccess(ctx context.Context) (s accessState, _ error) {
	info, err := m.deps.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) (err error) {
		s = accessState{credentials: credentialSet{}}
		s.accessIndex, err = storage.AccessIndex(r)
		return errors.Join(err,
			storage.ScanPrefix(r, []byte(storage.AccessPrefix), func(key, value []byte) (bool, error) { return true, s.credentials.add(key, value) }),
			storage.ScanPrefix(r, []byte(storage.SitePrefix), func(key, value []byte) (bool, error) {
				s.sites++
				return true, s.credentials.add(key, value)
			}))
	})
	s.index = info.Index
	return s, err
}

// revocationFollower makes sure that the newest backup at one destination contains no revoked credentials.
type revocationFollower struct {
	*Manager
	to destination.Destination
	// needsBackup means that a revocation has not been backed up to this destination yet. isCompared means that the
	// newest backup has been compared with the current credentials.
	needsBackup, isCompared bool
	isFailing               bool
	retryAt                 time.Time
	// saved caches the credentials of the backup file named savedIn.
	saved   credentialSet
	savedIn string
}

// followRevocations creates a backup whenever a token or role has been revoked, until ctx ends.
func (m *Manager) followRevocations(ctx context.Context, term uint64) {
	followers := make([]revocationFollower, len(m.deps.Destinations))
	for i, d := range m.deps.Destinations {
		followers[i] = revocationFollower{Manager: m, to: d, isCompared: true} // a state that never had credentials needs no look
	}
	var last accessState
	for ctx.Err() == nil {
		if m.deps.Store.Status().AppliedIndex != last.index {
			present, err := m.readAccess(ctx)
			if err != nil {
				m.deps.Logger.Warn("cannot look for revocations, will retry", "err", err)
				wait.For(ctx, m.cfg.Retry)
				continue
			}
			for i := range followers {
				f := &followers[i]
				f.needsBackup = f.needsBackup || last.credentials.exceeds(present.credentials)
				f.isCompared = f.isCompared && last.equals(present)
			}
			last = present
		}
		for i := range followers {
			followers[i].catchUp(ctx, term, last)
		}
		wait.For(ctx, revocationCheckInterval)
	}
}

// catchUp creates a backup at the destination if a revocation has not been backed up there yet.
func (f *revocationFollower) catchUp(ctx context.Context, term uint64, present accessState) {
	if f.deps.Now().Before(f.retryAt) {
		return
	}
	if !f.needsBackup && !f.isCompared {
		if err := f.compare(ctx, present); err != nil && ctx.Err() == nil {
			f.deps.Logger.Warn("cannot tell whether the newest backup has revoked tokens, will retry", "destination", f.to.String(), "err", err)
			f.retryAt = f.deps.Now().Add(f.cfg.Retry)
		}
	}
	if !f.needsBackup {
		return
	}
	err := f.backUp(ctx)
	f.retryAt = f.deps.Now().Add(revocationPause)
	if err != nil {
		f.retryAt = f.deps.Now().Add(f.cfg.Retry)
		err = fmt.Errorf("a restore would bring back a revoked token or role, because the backup after the revocation has failed: %w", err)
	}
	f.needsBackup = err != nil
	if f.needsBackup != f.isFailing && ctx.Err() == nil {
		f.isFailing = f.needsBackup
		f.reportOutcome(ctx, term, err)
	}
}

// backUp creates a backup at the destination, unless it would hide another control plane's backups from a restore.
// Skipping is safe in that case, because those backups don't contain this control plane's tokens.
func (f *revocationFollower) backUp(ctx context.Context) error {
	allowed, _, unknown := f.safeDestinations(ctx, []destination.Destination{f.to})
	if len(allowed) == 0 {
		return unknown
	}
	_, err := f.runAt(ctx, allowed, destination.TriggerRevocation, false)
	return err
}

// compare compares the newest backup with the current credentials. It finds the revocations that the periodic check has
// not seen, such as those under the previous leader.
func (f *revocationFollower) compare(ctx context.Context, present accessState) error {
	files, err := f.to.List(ctx)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(files, f.isOwn) { // otherwise a restore takes one of the control plane that this one came from
		files = slices.DeleteFunc(files, func(file destination.File) bool { return !f.isOwn(file) })
	}
	if len(files) == 0 {
		f.isCompared = true
		return nil
	}
	newest := slices.MinFunc(files, destination.NewestFirst)
	if f.isOwn(newest) && newest.Index > present.index {
		return nil // it may have newer tokens, so the next look compares it
	}
	if newest.Name != f.savedIn {
		saved, err := credentialsIn(ctx, f.to, newest.Name)
		if err != nil {
			return err
		}
		f.saved, f.savedIn = saved, newest.Name
	}
	f.isCompared, f.needsBackup = true, f.saved.exceeds(present.credentials)
	return nil
}

// credentialsIn reads the credentials in a backup. It returns an empty set for a backup that this release refuses to
// restore.
func credentialsIn(ctx context.Context, d destination.Destination, name string) (credentialSet, error) {
	source, err := d.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = source.Close() }() // only read
	saved := credentialSet{}
	_, err = backup.Read(source, saved.add)
	if backup.Refused(err) {
		return credentialSet{}, nil
	}
	return saved, err
}
