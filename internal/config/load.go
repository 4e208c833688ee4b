package config

import (
	"errors"
	"strings"
)

// A File is a configuration file.
type File struct {
	// Name is the file's name, which is used in error messages.
	Name string
	Data []byte
}

// Load returns the defaults, overlaid with the file's content (nil for none), the environment in
// os.Environ format, and the flags that were given. name is the file's name, for errors. The caller
// must call Validate.
func Load(name string, file []byte, environ []string, flags ...*Flag) (Config, error) {
	return LoadFiles([]File{{name, file}}, environ, flags...)
}

// LoadFiles is Load for several files. Later files take precedence.
func LoadFiles(files []File, environ []string, flags ...*Flag) (Config, error) {
	c, err := overlay(DefaultConfig(), files, environ, flags)
	if err == nil && (c.Server.Insecure || c.Server.TLSDir != "") {
		// server.insecure and server.tls_dir only change defaults, so apply the files, the environment and the flags
		// again on top of the changed defaults.
		c, err = overlay(c.impliedDefaults(), files, environ, flags)
	}
	if err != nil {
		return Config{}, err
	}
	c.Cluster.implySecurity()
	return c, nil
}

// overlay returns c with what the files, the environment and the flags set.
func overlay(c Config, files []File, environ []string, flags []*Flag) (Config, error) {
	var errs []error
	for _, file := range files {
		errs = append(errs, c.Decode(file.Name, file.Data, lookupIn(environ)))
	}
	if err := errors.Join(append(errs, c.ApplyEnv(environ))...); err != nil {
		return Config{}, err
	}
	for _, f := range flags {
		f.apply(&c)
	}
	c.respell()
	return c, nil
}

// lookupIn looks up variables for ${VAR}, and removes surrounding spaces and quotes from their
// values.
func lookupIn(environ []string) LookupFunc {
	env := make(map[string]string, len(environ))
	for _, entry := range environ {
		name, value, _ := strings.Cut(entry, "=")
		env[name], _ = unquote(value)
	}
	return func(name string) (string, bool) {
		value, ok := env[name]
		return value, ok
	}
}
