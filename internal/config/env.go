package config

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// variables returns the names of the setting's environment variables, highest precedence first. Every setting has one
// that is derived from its key. Some list more in their struct tag "env", for compatibility with existing
// installations.
func (s setting) variables() []string {
	return append([]string{variableName("OPRC_", s.key)}, splitList(s.tag.Get("env"))...)
}

func variableName(prefix, key string) string {
	return prefix + strings.ToUpper(strings.ReplaceAll(key, ".", "_"))
}

// environment holds the variables from os.Environ. An empty variable counts as unset, because a Kubernetes manifest
// cannot always omit a variable.
type environment struct {
	values map[string]string
	// used marks the variables that have been looked up.
	used map[string]bool
	// links holds the variables that Kubernetes sets for services. They are not read as settings.
	links map[string]string
}

func newEnvironment(environ []string) environment {
	env := environment{make(map[string]string, len(environ)), map[string]bool{}, map[string]string{}}
	for _, entry := range environ {
		switch name, value, _ := strings.Cut(entry, "="); {
		case value == "":
		case isServiceLink(name, value):
			env.links[name] = value
		default:
			env.values[name] = value
		}
	}
	return env
}

// EnvValue returns one variable from an environment in os.Environ format, with surrounding spaces
// and quotes removed. It returns "" if the variable is not set.
func EnvValue(environ []string, name string) string {
	// This is a fast path. Every command calls this function hundreds of times while it declares its flags, mostly for
	// variables that are not set.
	if !slices.ContainsFunc(environ, func(entry string) bool { return strings.HasPrefix(entry, name) }) {
		return ""
	}
	env := newEnvironment(environ)
	if link := env.links[name]; link != "" {
		return link // the caller asked for it by name
	}
	return env.peek(name)
}

// serviceLink matches the variable names that Kubernetes derives from a service's name and ports,
// regardless of their values.
var serviceLink = regexp.MustCompile(`_SERVICE_(HOST|PORT(_[A-Z0-9_]+)?)$|_PORT_[0-9]+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?$`)

// isServiceLink reports whether Kubernetes set the variable for a service in the namespace. For
// example, a service named server produces SERVER_PORT=tcp://10.0.0.1:80,
// SERVER_SERVICE_HOST=10.0.0.1 and more.
func isServiceLink(name, value string) bool {
	return isPortLink(name, value) || serviceLink.MatchString(name)
}

// isPortLink recognizes a variable NAME_PORT=tcp://… that Kubernetes sets for a service. It is the only kind of service
// variable whose name can collide with the variable of a setting.
func isPortLink(name, value string) bool {
	return strings.HasSuffix(name, "_PORT") && strings.Contains(value, "://")
}

// warnOfLinks warns if a variable that Kubernetes has set for a Service has the same name as the variable of a setting.
func (c *Config) warnOfLinks(env environment) {
	for _, name := range slices.Sorted(maps.Keys(env.links)) {
		if env.used[name] {
			c.warn("%s=%s is what Kubernetes sets for a Service named %s, and is ignored; set enableServiceLinks: false in the pod to prevent this",
				name, env.links[name], strings.ToLower(strings.ReplaceAll(strings.TrimSuffix(name, "_PORT"), "_", "-")))
		}
	}
}

// text returns a variable's value without surrounding spaces and quotes.
func (env environment) text(name string) string {
	env.used[name] = true
	return env.peek(name)
}

// peek is like text, but does not mark the variable as used.
func (env environment) peek(name string) string {
	text, _ := unquote(env.values[name])
	return text
}

// has reports whether any variable starts with prefix.
func (env environment) has(prefix string) bool {
	for name := range env.values {
		if strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return false
}

// apply sets s from the first of the variables that is set, and returns its name.
func (env environment) apply(s setting, variables ...string) (string, error) {
	found := ""
	for _, name := range variables {
		env.used[name] = true
		if found != "" {
			continue
		}
		text, err := unquoteFor(s, env.values[name])
		if _, secret := s.value.Interface().(Secret); err == nil || secret {
			if text == "" {
				continue
			}
			err = s.set(text)
		}
		if err != nil {
			return name, fmt.Errorf("%s: %w", name, err)
		}
		found = name
	}
	return found, nil
}

// unquoteFor is like unquote, for the value of the setting s. If s is a list or a map, its items may also be quoted
// individually. The quotes inside a JSON object are kept.
func unquoteFor(s setting, raw string) (string, error) {
	text, err := unquote(raw)
	if kind := s.value.Kind(); kind != reflect.Slice && kind != reflect.Map || !strings.ContainsAny(text, `"'`) || strings.HasPrefix(text, "{") {
		return text, err
	}
	items := splitList(raw)
	for i, item := range items {
		if items[i], err = unquote(item); err != nil {
			return "", err
		}
	}
	return strings.Join(items, ","), nil
}

// ApplyEnv applies the environment, in os.Environ format, on top of c. All errors are reported
// together, each with its variable.
func (c *Config) ApplyEnv(environ []string) error {
	env := newEnvironment(environ)
	errs := c.applyAddress(env)
	c.applyOTel(env)
	fileDefault := c.CRM.DefaultCluster
	for _, s := range c.settings() {
		if s.named() {
			if s.value.Type() != reflect.TypeFor[map[string]CRMCluster]() { // see crmenv.go
				errs = append(errs, c.applyNamed(s, env)...)
			}
			continue
		}
		name, err := env.apply(s, s.variables()...)
		if err != nil {
			errs = append(errs, err)
		} else if name != "" {
			c.note(s.key, name)
		}
	}
	errs = append(errs, c.CRM.applyEnv(env)...)
	c.keepDefaultCluster(fileDefault)
	c.warnOfLinks(env)
	c.warnOfUnused(env)
	c.warnOfUnknown(env)
	return errors.Join(errs...)
}

// applyNamed reads a map of named sections, such as issuers or webhooks, from the environment variable that holds it as
// JSON. Errors never quote the text, because it may contain secrets.
func (c *Config) applyNamed(s setting, env environment) []error {
	variable := s.variables()[0]
	text := env.text(variable)
	if text == "" {
		return nil
	}
	document, err := parseJSON([]byte(text), func(int64) int { return 0 })
	if err != nil {
		return []error{fmt.Errorf("%s: %w", variable, err)}
	}
	s.value.SetZero()
	r := reader{name: variable, open: map[*model.Tree]bool{}, note: func(string, string) {}, lookup: func(string) (string, bool) { return "", false }}
	r.read(document, s)
	c.note(s.key, variable)
	return r.errs
}

// applyAddress reads SERVER_HOST and SERVER_PORT into server.http_addr. The variables that hold the whole address, such
// as OPRC_HTTP_ADDR, are applied later and take precedence.
func (c *Config) applyAddress(env environment) []error {
	var errs []error
	for name, set := range map[string]func(*string, string) error{"SERVER_HOST": setHost, "SERVER_PORT": setPort} {
		text := env.text(name)
		if text == "" {
			continue
		}
		if err := set(&c.Server.HTTPAddr, text); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", name, err))
		}
		c.note("server.http_addr", name)
		if name == "SERVER_HOST" {
			c.Server.EnvHost = strings.Trim(text, "[]")
		}
	}
	return errs
}
