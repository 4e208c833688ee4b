package cli

import (
	"fmt"
	"os"
	"strings"

	"github.com/oprc/oprc-pm/cluster/datadir"
	profiles "github.com/oprc/oprc-pm/deploy/config"
	"github.com/oprc/oprc-pm/internal/config"
)

// ServerConfig loads a node's settings for other commands.
func (p *Env) ServerConfig(file string) (config.Config, error) {
	return p.Settings(p.Getenv("OPRC_PROFILE"), file)
}

// Settings reads profile, file, environment and flags, and validates the result.
func (p *Env) Settings(profile, file string, flags ...*config.Flag) (config.Config, error) {
	var files []config.File
	if profile != "" {
		name, data, err := profiles.Profile(strings.ToLower(profile))
		if err != nil {
			return config.Config{}, Usagef("there is no profile %q, only %s", profile, strings.Join(profiles.Profiles(), " and "))
		}
		files = append(files, config.File{Name: name, Data: data})
	}
	if file != "" {
		data, err := os.ReadFile(file)
		if err != nil {
			return config.Config{}, Usagef("%v", err)
		}
		files = append(files, config.File{Name: file, Data: data})
	}
	cfg, err := config.LoadFiles(files, p.Environ, flags...)
	if err != nil {
		return config.Config{}, Usagef("the configuration cannot be read:\n%w", err)
	}
	chooseStorage(&cfg)
	if err := nodeName(&cfg); err != nil {
		return config.Config{}, err
	}
	if pod, ok := p.Pod(cfg.Cluster.NodeName); ok {
		cfg.Cluster.Follower = pod.Ordinal > 0
	}
	if err := cfg.Validate(); err != nil {
		return config.Config{}, Usagef("the configuration is invalid:\n%w", err)
	}
	return cfg, nil
}

// nodeName fills in the host name if the node has no configured name.
func nodeName(c *config.Config) error {
	if c.Cluster.NodeName != "" {
		return nil
	}
	name, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("find the host's name (give --node-name): %w", err)
	}
	c.Cluster.NodeName = name
	return nil
}

// chooseStorage selects etcd if the settings name an etcd but no storage type. A node that already
// stores documents itself keeps using them.
func chooseStorage(cfg *config.Config) {
	if !cfg.HasEtcdWithoutStorageType() {
		return
	}
	if datadir.Used(cfg.Cluster.DataDir) {
		cfg.Warnings = append(cfg.Warnings, fmt.Sprintf(
			"%s names an etcd, and %s holds the documents of this node: the node keeps using these. Set storage.type (STORAGE_TYPE) to etcd or raft to choose",
			cfg.Sources["storage.etcd.endpoints"], cfg.Cluster.DataDir))
		return
	}
	cfg.Storage.Type = config.StorageEtcd
}
