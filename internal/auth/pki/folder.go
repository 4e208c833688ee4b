package pki

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/oprc/oprc-pm/internal/namedfile"
	"github.com/oprc/oprc-pm/internal/shell"
)

// The names of the files in the subfolder of a node or a client. A node's settings refer to these files.
const (
	NodeCert, NodeKey     = "node.crt", "node.key"
	APICert, APIKey       = "api.crt", "api.key"
	ClientCert, ClientKey = "client.crt", "client.key"
	GossipFile            = "gossip.keys"

	certSuffix = ".crt"
)

// AuthorityCertFile returns the name of the file with an authority's certificate.
func AuthorityCertFile(use Use) string { return string(use) + "-ca" + certSuffix }

func authorityKey(use Use) string { return string(use) + "-ca.key" }

// Folder is a directory that holds the certificate authorities, and a subfolder for each node and client with exactly
// the files that this node or client needs. Private keys in it are never overwritten.
type Folder struct {
	Path string
	Now  func() time.Time
}

func (f Folder) file(parts ...string) string {
	return filepath.Join(append([]string{f.Path}, parts...)...)
}

// Init creates any missing authorities and the first gossip key, and returns the files that it
// created.
func (f Folder) Init(cluster string) (made []string, err error) {
	if err := CheckName(cluster); err != nil {
		return nil, fmt.Errorf("name of the cluster: %w", err)
	}
	if err := os.MkdirAll(f.Path, 0o700); err != nil {
		return nil, err
	}
	for _, use := range Uses {
		switch authority, err := f.authority(use); {
		case err == nil && authority.Cluster() != cluster:
			return made, fmt.Errorf("%s belongs to the cluster %q, not to %q; use another folder", f.file(AuthorityCertFile(use)), authority.Cluster(), cluster)
		case err == nil:
			continue
		case !errors.Is(err, fs.ErrNotExist):
			return made, err
		}
		pair, err := NewAuthority(use, cluster, f.Now())
		if err != nil {
			return made, err
		}
		cert, key := f.file(AuthorityCertFile(use)), f.file(authorityKey(use))
		if err := writePair(pair, cert, key); err != nil {
			return made, err
		}
		made = append(made, cert, key)
	}
	keys := f.file(GossipFile)
	switch err := writeNew(keys, []byte(NewGossipKey()+"\n")); {
	case err == nil:
		made = append(made, keys)
	case !errors.Is(err, fs.ErrExist):
		return made, err
	}
	return made, nil
}

// authority reads one of the folder's authorities.
func (f Folder) authority(use Use) (*Authority, error) {
	certFile, keyFile := f.file(AuthorityCertFile(use)), f.file(authorityKey(use))
	cert, certErr := os.ReadFile(certFile)
	key, keyErr := os.ReadFile(keyFile)
	if errors.Is(certErr, fs.ErrNotExist) != errors.Is(keyErr, fs.ErrNotExist) {
		return nil, fmt.Errorf("only one of %s and %s exists; put the other one back", certFile, keyFile)
	}
	if err := errors.Join(certErr, keyErr); err != nil {
		return nil, err
	}
	authority, err := LoadAuthority(Pair{cert, key})
	if err != nil {
		return nil, fmt.Errorf("%s and %s: %w", certFile, keyFile, err)
	}
	return authority, nil
}

// known is like Folder.authority, for commands that require the authority to exist: if it is missing, the error says
// how to create it.
func (f Folder) known(use Use) (*Authority, error) {
	authority, err := f.authority(use)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s has no authority for %s; create it with `oprc-pm tls init`: %w", f.Path, use, err)
	}
	return authority, err
}

// CreateNode creates the folder of a node that clients reach at hosts. It holds the node's certificates
// and keys, the trusted authorities without their keys, and the gossip keys.
func (f Folder) CreateNode(name string, hosts []string, life time.Duration) error {
	for _, host := range hosts {
		if err := CheckHost(host); err != nil {
			return err
		}
	}
	nodes, err := f.known(UseNodes)
	if err != nil {
		return err
	}
	api, err := f.known(UseAPI)
	if err != nil {
		return err
	}
	if len(hosts) == 0 {
		hosts = []string{name}
	}
	return f.member(name, life, []issue{
		{nodes, Subject{Name: name, Use: UseNodes, Cluster: nodes.Cluster()}, NodeCert, NodeKey},
		{api, Subject{Name: name, Use: UseAPI, Hosts: hosts}, APICert, APIKey},
	}, AuthorityCertFile(UseNodes), AuthorityCertFile(UseAPI), AuthorityCertFile(UseClients), GossipFile)
}

// CreateClient creates the folder of a client.
func (f Folder) CreateClient(name string, life time.Duration) error {
	clients, err := f.known(UseClients)
	if err != nil {
		return err
	}
	return f.member(name, life, []issue{{clients, Subject{Name: name, Use: UseClients}, ClientCert, ClientKey}}, AuthorityCertFile(UseAPI))
}

// issue describes a certificate to create, and its files.
type issue struct {
	by        *Authority
	subject   Subject
	cert, key string
}

// member creates the subfolder of a node or a client, with new certificates and copies of the shared files.
func (f Folder) member(name string, life time.Duration, issues []issue, shared ...string) error {
	if err := CheckName(name); err != nil {
		return err
	}
	for _, one := range issues {
		key := f.file(name, one.key)
		if _, err := os.Lstat(key); !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%s already exists: `oprc-pm tls renew %s` creates new certificates for its keys; for new keys, remove the folder",
				key, shell.Quote(f.file(name)))
		}
	}
	if err := os.MkdirAll(f.file(name), 0o700); err != nil {
		return err
	}
	for _, one := range issues {
		pair, err := one.by.Issue(one.subject, f.Now(), life)
		if err != nil {
			return err
		}
		if err := writePair(pair, f.file(name, one.cert), f.file(name, one.key)); err != nil {
			return err
		}
	}
	for _, file := range shared {
		data, err := os.ReadFile(f.file(file))
		if err != nil {
			return err
		}
		if err := write(f.file(name, file), data); err != nil {
			return err
		}
	}
	return nil
}

// writePair writes the key first, because the certificate is useless without it.
func writePair(pair Pair, cert, key string) error {
	if err := writeNew(key, pair.Key); err != nil {
		return err
	}
	return write(cert, pair.Cert)
}

func write(path string, data []byte) error { return namedfile.Write(path, 0o600, bytesOf(data)) }

func writeNew(path string, data []byte) error { return namedfile.WriteNew(path, 0o600, bytesOf(data)) }

func bytesOf(data []byte) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	}
}
