package cluster

import (
	"fmt"
	"log/slog"
	"slices"
	"sync"

	"github.com/hashicorp/memberlist"

	"github.com/oprc/oprc-pm/internal/auth/pki"
	"github.com/oprc/oprc-pm/internal/auth/secretfile"
)

// gossipKeys holds the gossip encryption keys from the key file. Keys are never spread by gossip,
// because the nodes' files would then disagree. nil means no encryption.
type gossipKeys struct {
	file *secretfile.File
	// ring is the library's keyring.
	ring   *memberlist.Keyring
	logger *slog.Logger

	refreshing sync.Mutex // guards seen and failed
	// seen is the content that was last read, usable or not. failed is true if the last read
	// failed.
	seen   *secretfile.Content
	failed bool

	mu     sync.Mutex // guards prints
	prints []string
}

func openGossipKeys(cfg Config, logger *slog.Logger) (*gossipKeys, error) {
	if !cfg.Security.UsesCertificates() {
		return nil, nil
	}
	k := &gossipKeys{file: secretfile.New(cfg.GossipKeysFile), logger: logger}
	content, err := k.file.Read()
	if err != nil {
		return nil, fmt.Errorf("cluster.gossip_keys_file: %w", err)
	}
	keys, err := pki.ParseGossipKeys(content.Text())
	if err != nil {
		return nil, fmt.Errorf("cluster.gossip_keys_file: %s: %w", cfg.GossipKeysFile, err)
	}
	if k.ring, err = memberlist.NewKeyring(keys, keys[0]); err != nil {
		return nil, fmt.Errorf("cluster.gossip_keys_file: %s: %w", cfg.GossipKeysFile, err)
	}
	k.seen = content
	k.tell(keys)
	return k, nil
}

// refresh loads the keys if the file has changed. An unusable file changes nothing.
func (k *gossipKeys) refresh() {
	k.refreshing.Lock()
	defer k.refreshing.Unlock()
	content, err := k.file.Read()
	if err != nil {
		if !k.failed {
			k.logger.Warn("gossip keys cannot be read, the last ones stay in force", "err", err)
		}
		k.failed = true
		return
	}
	k.failed = false
	if content == k.seen {
		return
	}
	k.seen = content
	keys, err := pki.ParseGossipKeys(content.Text())
	if err == nil {
		err = k.take(keys)
	}
	if err != nil {
		k.logger.Warn("gossip keys cannot be used, the last ones stay in force", "err", err)
		return
	}
	k.tell(keys)
	k.logger.Info("gossip keys replaced", "keys", k.fingerprints())
}

// take makes the ring hold exactly these keys. The ring removes any key but the last in place,
// which races with decryption. So take moves the wanted keys to the front one by one, and then
// removes the rest from the end. For a moment a key other than the first is used to encrypt, which
// loses a packet at worst.
func (k *gossipKeys) take(keys [][]byte) error {
	for _, key := range slices.Backward(keys) {
		if err := k.ring.AddKey(key); err != nil {
			return err
		}
		if err := k.ring.UseKey(key); err != nil {
			return err
		}
	}
	wanted := map[string]bool{}
	for _, key := range keys {
		wanted[string(key)] = true
	}
	for have := k.ring.GetKeys(); len(have) > len(wanted); have = k.ring.GetKeys() {
		if err := k.ring.RemoveKey(have[len(have)-1]); err != nil {
			return err
		}
	}
	return nil
}

func (k *gossipKeys) tell(keys [][]byte) {
	prints := make([]string, 0, len(keys))
	for _, key := range keys {
		if p := pki.Fingerprint(key); !slices.Contains(prints, p) { // as the ring holds them
			prints = append(prints, p)
		}
	}
	k.mu.Lock()
	k.prints = prints
	k.mu.Unlock()
}

// current rereads the file and returns the fingerprints. A caller that checks whether a rotation
// step has reached all nodes has usually just written the file.
func (k *gossipKeys) current() []string {
	if k != nil {
		k.refresh()
	}
	return k.fingerprints()
}

// fingerprints identify the keys, starting with the key that encrypts.
func (k *gossipKeys) fingerprints() []string {
	if k == nil {
		return nil
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.prints
}
