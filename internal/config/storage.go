package config

import "time"

// Storage selects the driver that stores the documents.
type Storage struct {
	// With raft, documents are replicated among the nodes. With memory, they exist only in this
	// process and are lost when it exits. With etcd, they are stored in a shared etcd
	// (docs/etcd.md). You can write `storage_type` instead of `type`. If the type is not set but
	// etcd.endpoints is, a new node uses etcd, and a node with documents in its data directory
	// keeps using raft.
	Type StorageType `yaml:"type" also:"storage_type" default:"raft" must:"raft|etcd|memory" env:"STORAGE_TYPE" flag:"storage" usage:"raft, etcd or memory" protects:"true"`
	// This section is read only if type is etcd.
	Etcd   Etcd   `yaml:"etcd"`
	Memory Memory `yaml:"memory"`
}

// StorageType names a storage driver.
type StorageType string

const (
	// StorageRaft replicates among the nodes themselves.
	StorageRaft StorageType = "raft"
	// StorageEtcd keeps everything in a shared etcd.
	StorageEtcd StorageType = "etcd"
	// StorageMemory keeps everything in this process, and loses it on exit.
	StorageMemory StorageType = "memory"
)

// Memory has no settings yet. It exists because configuration files that follow the platform's specification may
// contain the section.
type Memory struct{}

// Etcd configures the connection to a shared etcd.
type Etcd struct {
	Endpoints []string      `yaml:"endpoints" default:"localhost:2379" env:"ETCD_ENDPOINTS" protects:"true"`
	KeyPrefix string        `yaml:"key_prefix" default:"/oaas/pm" env:"ETCD_KEY_PREFIX" protects:"true"`
	Username  string        `yaml:"username" default:"" env:"ETCD_USERNAME"`
	Password  Secret        `yaml:"password" default:"" env:"ETCD_PASSWORD"`
	Timeout   time.Duration `yaml:"timeout" default:"30s" must:">0" env:"ETCD_TIMEOUT"`
	// TLS is on if it is enabled here, if a certificate is set, or if an endpoint starts with
	// https://.
	TLS TLS `yaml:"tls"`
	// A node loses leadership after it has been silent for this long. Use whole seconds.
	SessionTTL time.Duration `yaml:"session_ttl" default:"10s" must:">=1s"`
	// These limits must not exceed etcd's own --max-txn-ops and --max-request-bytes.
	MaxTxnOps       int `yaml:"max_txn_ops" default:"128" must:">=8"`
	MaxRequestBytes int `yaml:"max_request_bytes" default:"1572864" must:">=65536" unit:"bytes"`
}

// TLS configures the client side of a TLS connection. A configuration file may omit _path from the
// three keys that name files.
type TLS struct {
	Enabled bool `yaml:"enabled" default:"false" env:"ETCD_TLS_ENABLED" protects:"true"`
	// This file holds the trusted certificate authorities. If empty, the system's are used.
	CACertPath     string `yaml:"ca_cert_path" also:"ca_cert" default:"" env:"ETCD_CA_CERT_PATH" protects:"true"`
	ClientCertPath string `yaml:"client_cert_path" also:"client_cert" default:"" env:"ETCD_CLIENT_CERT_PATH" protects:"true"`
	ClientKeyPath  string `yaml:"client_key_path" also:"client_key" default:"" env:"ETCD_CLIENT_KEY_PATH"`
	// The server's certificate must have this name. If empty, the host that is called is expected.
	ServerName string `yaml:"server_name" default:""`
	// If true, any certificate is trusted.
	Insecure bool `yaml:"insecure" default:"false" env:"ETCD_TLS_INSECURE"`
}
