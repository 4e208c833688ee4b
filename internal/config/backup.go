package config

import "time"

// Backup configures scheduled backups and restores.
type Backup struct {
	// When the newest backup is this old, the leader creates a new one, reads it back, and then
	// removes old ones. If empty, it does that each hour, provided that there is a destination.
	// 0 turns scheduled backups off.
	Interval BackupInterval `yaml:"interval" default:"" reread:"true" protects:"true"`
	// Retention limits the backups of this control plane that are kept at each destination; 0 means
	// no limit. The backups of the default schedule, those after revocations, and all others are
	// counted separately. The newest backup is always kept.
	Retention Retention `yaml:"retention"`
	// Backups go to this directory, to S3-compatible storage, or to both. The nodes can share the
	// directory; otherwise each leader writes to its own. The backups of deployments' objects go to
	// the folder objects there, even without an interval. For those, the nodes must share the directory.
	Directory string `yaml:"directory" default:"" protects:"true"`
	S3        S3     `yaml:"s3"`
	// If true, the control plane restores a backup at its first start, and never later. It picks
	// the newest intact backup in directory or s3 (not in subdirectories), regardless of its name
	// and of the control plane that created it. The log shows which backup was restored and which
	// were skipped.
	RestoreIfEmpty bool `yaml:"restore_if_empty" default:"false" protects:"true"`
	// This limits the size of a backup that is restored through the API. The backup is held in
	// memory during the restore.
	MaxRestoreBytes int `yaml:"max_restore_bytes" default:"268435456" must:">=1048576" unit:"bytes" reread:"true"`
}

// BackupInterval is a duration, or empty for the default hourly schedule. Empty differs from 1h in two ways: it is
// valid without a destination, and the retention limits count the backups of the default schedule separately from the
// backups that an operator has asked for.
type BackupInterval string

// UnmarshalText accepts the same formats as every other duration setting, or the empty string.
func (i *BackupInterval) UnmarshalText(text []byte) error {
	if len(text) == 0 {
		*i = ""
		return nil
	}
	length, err := ParseDuration(string(text))
	*i = BackupInterval(length.String())
	return err
}

// Duration returns the configured interval, or 0 if the setting is empty.
func (i BackupInterval) Duration() time.Duration {
	length, _ := time.ParseDuration(string(i)) // UnmarshalText has checked it
	return length
}

// Retention limits the backups of this control plane that are kept at a destination.
type Retention struct {
	Count int           `yaml:"count" default:"30" must:">=0" reread:"true" protects:"true"`
	Age   time.Duration `yaml:"age" default:"0s" must:">=0" reread:"true"`
}

// S3 is a bucket in S3-compatible storage. Without an endpoint, S3 is not used.
type S3 struct {
	// An endpoint that starts with https:// turns TLS on.
	Endpoint string `yaml:"endpoint" default:"" protects:"true"`
	// The bucket must already exist.
	Bucket string `yaml:"bucket" default:"" protects:"true"`
	Prefix string `yaml:"prefix" default:"oprc-pm" protects:"true"`
	Region string `yaml:"region" default:"us-east-1"`
	// The keys, and the session token of temporary keys, can be given in files instead. The files
	// are reread when they are needed.
	AccessKey        string `yaml:"access_key" default:""`
	AccessKeyFile    string `yaml:"access_key_file" default:""`
	SecretKey        Secret `yaml:"secret_key" default:""`
	SecretKeyFile    string `yaml:"secret_key_file" default:""`
	SessionToken     Secret `yaml:"session_token" default:""`
	SessionTokenFile string `yaml:"session_token_file" default:""`
	// Instead of using keys, the node can assume a role with the token in this file (web identity).
	// AWS and MinIO offer this to pods.
	WebIdentityTokenFile string `yaml:"web_identity_token_file" default:"" env:"AWS_WEB_IDENTITY_TOKEN_FILE"`
	RoleARN              string `yaml:"role_arn" default:"" env:"AWS_ROLE_ARN"`
	// If true, the node uses the AWS role of its machine, container or pod instead of keys.
	InstanceRole bool `yaml:"instance_role" default:"false"`
	// This endpoint issues the keys for a role. If empty, they come from AWS.
	RoleEndpoint string `yaml:"role_endpoint" default:"" must:"public" protects:"true"`
	// If true, the bucket name goes in the URL's path instead of the host name. This is the same as
	// address_style: path.
	PathStyle bool `yaml:"path_style" default:"false"`
	// Sets where the bucket name goes in URLs: host, path or auto. With auto, it goes in the host
	// name if the store is known to require that, and otherwise in the path.
	AddressStyle string `yaml:"address_style" default:"auto" must:"auto|host|path"`
	// Selects server-side encryption. AES256 uses the store's own key. aws:kms uses the key in
	// encryption_key_id, or the default key. customer uses the key in encryption_key_file (32
	// bytes, raw or in base64). The store does not keep a customer key: if you lose that file, you
	// lose the backups.
	Encryption        string `yaml:"encryption" default:"" must:"AES256|aws:kms|customer|" protects:"true"`
	EncryptionKeyID   string `yaml:"encryption_key_id" default:"" protects:"true"`
	EncryptionKeyFile string `yaml:"encryption_key_file" default:""`
	TLS               S3TLS  `yaml:"tls"`
}

// S3TLS configures how the certificate of the S3 endpoint is verified.
type S3TLS struct {
	// This file holds the trusted certificate authorities. If empty, the system's are used.
	CACertPath string `yaml:"ca_cert_path" also:"ca_cert" default:"" protects:"true"`
	// If true, any certificate is trusted.
	Insecure bool `yaml:"insecure" default:"false"`
}
