package config

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// checks maps the rule names that a setting's struct tag "must" can contain to the functions that validate a string.
// For a list, the rule applies to each item.
var checks = map[string]func(string) error{
	"address":   checkAddr,
	"url":       checkURL,
	"name":      checkClusterName,
	"word":      checkWord,
	"seed":      checkSeed,
	"origins":   checkOrigins,
	"public":    checkPublicURL,
	"certified": checkCertificateName,
	"target":    checkTarget,
	"severity":  checkSeverity,
	"pattern":   checkPattern,
	"object":    checkObject,
	"optional":  checkOptionalAddr,
	"ip":        checkIP,
	"network":   func(text string) error { _, err := ParseNetwork(text); return err },
}

// alternatives returns the allowed values of the setting, if its struct tag "must" lists them, as in raft|etcd|memory.
func (s setting) alternatives() []string {
	for _, rule := range strings.Fields(s.tag.Get("must")) {
		if strings.Contains(rule, "|") {
			return strings.Split(rule, "|")
		}
	}
	return nil
}

// check validates the setting's value.
func (s setting) check() error {
	var bounds []string
	broken := false
	for _, rule := range strings.Fields(s.tag.Get("must")) {
		switch check, named := checks[rule]; {
		case named:
			if err := s.checkText(check); err != nil {
				return err
			}
		case strings.Contains(rule, "|"):
			if words := s.alternatives(); !slices.Contains(words, s.value.String()) {
				return fmt.Errorf("must be %s, is %q", orList(words), s.value.String())
			}
		default:
			holds, bound := s.compare(rule)
			bounds = append(bounds, bound)
			broken = broken || !holds
		}
	}
	if broken {
		return fmt.Errorf("must be %s, is %v", strings.Join(bounds, " and "), s.value.Interface())
	}
	return nil
}

func (s setting) checkText(check func(string) error) error {
	if items, ok := s.value.Interface().([]string); ok {
		for i, item := range items {
			if err := check(item); err != nil {
				return fmt.Errorf("item %d: %w", i+1, err)
			}
		}
		return nil
	}
	if entries, ok := s.value.Interface().(map[string]string); ok {
		for _, name := range slices.Sorted(maps.Keys(entries)) {
			if err := check(entries[name]); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
		return nil
	}
	return check(s.value.String())
}

// compare evaluates a rule such as >=5ms, and returns the bound in words.
func (s setting) compare(rule string) (holds bool, bound string) {
	text := strings.TrimLeft(rule, "<>=")
	limit := reflect.New(s.value.Type()).Elem()
	if err := parse(limit, text, s.tag.Get("unit")); err != nil {
		panic(fmt.Sprintf("the rule %q of %s: %v", rule, s.key, err))
	}
	value, least := number(s.value), number(limit)
	switch strings.TrimSuffix(rule, text) {
	case ">=":
		return value >= least, "at least " + text
	case ">":
		return value > least, "more than " + text
	case "<=":
		return value <= least, "at most " + text
	case "<":
		return value < least, "less than " + text
	}
	panic(fmt.Sprintf("the rule %q of %s is invalid", rule, s.key))
}

func number(v reflect.Value) float64 {
	switch {
	case v.CanInt():
		return float64(v.Int())
	case v.CanUint():
		return float64(v.Uint())
	}
	return v.Float()
}

// orList formats a list of choices. An empty word means that the value is optional.
func orList(words []string) string {
	words = slices.Clone(words)
	if i := slices.Index(words, ""); i >= 0 {
		words[i] = "empty"
	}
	if len(words) == 1 {
		return words[0]
	}
	return strings.Join(words[:len(words)-1], ", ") + " or " + words[len(words)-1]
}

// checkPort accepts 0 to 65535; 0 lets the system choose.
func checkPort(text string) error {
	if _, err := strconv.ParseUint(text, 10, 16); err != nil {
		return fmt.Errorf("%q is not a port (0 to 65535)", text)
	}
	return nil
}

// checkAddr accepts HOST:PORT with an empty host for all interfaces.
func checkAddr(addr string) error {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return fmt.Errorf("%q is not HOST:PORT", addr)
	}
	if err := checkWord(host); err != nil {
		return err
	}
	return checkPort(port)
}

// checkOptionalAddr is like checkAddr, but also accepts the empty string.
func checkOptionalAddr(addr string) error {
	if addr == "" {
		return nil
	}
	return checkAddr(addr)
}

// ParseNetwork parses a network, or a single address as a network of one.
func ParseNetwork(text string) (netip.Prefix, error) {
	if addr, err := netip.ParseAddr(text); err == nil && addr.Zone() == "" {
		return netip.PrefixFrom(addr.Unmap(), addr.Unmap().BitLen()), nil
	}
	network, err := netip.ParsePrefix(text)
	if err != nil {
		return network, fmt.Errorf("%q is not a network such as 10.0.0.0/8", text)
	}
	return network.Masked(), nil
}

// checkIP accepts an address without a port, or the empty string.
func checkIP(text string) error {
	if text != "" && net.ParseIP(text) == nil {
		return fmt.Errorf("%q must be an address such as 10.0.0.7", text)
	}
	return nil
}

// checkWord accepts text that could be a name or an address, because it has no spaces, quotes or slashes. It also
// accepts the empty string.
func checkWord(text string) error {
	if strings.ContainsFunc(text, func(r rune) bool {
		return r <= ' ' || r == utf8.RuneError || r == '/' || r == '"' || r == '\'' || isSpaceOrInvisible(r)
	}) {
		return fmt.Errorf("%q must not contain spaces, quotes or /", text)
	}
	return nil
}

// checkSeed accepts HOST and HOST:PORT.
func checkSeed(text string) error {
	if strings.ContainsAny(text, "[]") {
		host, _, err := net.SplitHostPort(text)
		if err != nil {
			host = strings.Trim(text, "[]")
		}
		if _, err := netip.ParseAddr(host); err != nil {
			return fmt.Errorf("%q is not HOST:PORT: only an IPv6 address is put in brackets", text)
		}
	}
	return checkWord(text)
}

func checkASCII(text string) error {
	if strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return fmt.Errorf("%q must be visible ASCII", text)
	}
	return nil
}

// maxClusterName is the length of the longest cluster name that package model accepts.
const maxClusterName = 63

// checkClusterName accepts names that can be part of a URL and of the name of an environment variable.
func checkClusterName(name string) error {
	if name == "" || len(name) > maxClusterName {
		return fmt.Errorf("%q: a cluster's name must have 1 to %d characters", name, maxClusterName)
	}
	for _, c := range name {
		letter := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9'
		if !letter && c != '-' && c != '_' {
			return fmt.Errorf("%q: a cluster's name may contain only letters, digits, - and _", name)
		}
	}
	return nil
}

// checkCertificateName accepts text that can be part of a name in a certificate.
func checkCertificateName(name string) error {
	if name == "" || len(name) > maxClusterName || strings.ContainsFunc(name, func(c rune) bool {
		return (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9') && !strings.ContainsRune("-_.", c)
	}) {
		return fmt.Errorf("%q must be 1 to %d letters, digits, dots, - and _", name, maxClusterName)
	}
	return nil
}

// checkPublicURL is like checkURL, but also accepts the empty string.
func checkPublicURL(text string) error {
	if text == "" {
		return nil
	}
	return checkURL(text)
}

// checkURL accepts http and https with a host and without user, query and
// fragment. Its errors do not quote the URL, which may hold a password.
func checkURL(text string) error {
	u, err := url.Parse(text)
	switch {
	case text == "":
		return errors.New("must be given")
	case err != nil:
		return errors.New("is not a URL")
	case u.User != nil:
		return errors.New("must not contain a user or password; use authentication")
	case u.Scheme != "http" && u.Scheme != "https":
		return errors.New("must begin with http:// or https://")
	case u.Hostname() == "":
		return errors.New("names no host")
	case u.RawQuery != "" || u.Fragment != "":
		return errors.New("must not contain ? or #")
	}
	return nil
}
