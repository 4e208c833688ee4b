package config

import (
	"errors"
	"fmt"
	"strings"
)

// LookupFunc finds an environment variable, as os.LookupEnv does.
type LookupFunc func(name string) (value string, ok bool)

// expand replaces ${NAME} and ${NAME:-default} in text. As in a shell, the default is used if the variable is unset or
// empty. An unset variable without a default is an error, because a forgotten token must not become an empty one. If
// needed is true, an empty variable without a default is an error too. $${ produces a literal ${. Errors show only
// variable names, because the text may be a secret.
func expand(text string, lookup LookupFunc, needed bool) (string, error) {
	var out strings.Builder
	for {
		start := strings.Index(text, "${")
		if start < 0 {
			out.WriteString(text)
			return out.String(), nil
		}
		if start > 0 && text[start-1] == '$' {
			out.WriteString(text[:start-1] + "${")
			text = text[start+2:]
			continue
		}
		length := strings.IndexByte(text[start:], '}')
		if length < 0 {
			return "", errors.New("a ${ has no closing brace (write $${ for a literal one)")
		}
		value, err := expandOne(text[start+2:start+length], lookup, needed)
		if err != nil {
			return "", err
		}
		out.WriteString(text[:start] + value)
		text = text[start+length+1:]
	}
}

// expandOne resolves the text between the braces.
func expandOne(reference string, lookup LookupFunc, needed bool) (string, error) {
	name, fallback, hasDefault := strings.Cut(reference, ":-")
	if !validVariable(name) {
		return "", errors.New("the text after ${ is not the name of an environment variable (write $${ for a literal one)")
	}
	value, ok := lookup(name)
	switch {
	case ok && hasDefault && isPortLink(name, value): // set for a service that happens to have this name
		return fallback, nil
	case value != "":
		return value, nil
	case hasDefault:
		return fallback, nil
	case ok && needed:
		return "", fmt.Errorf("environment variable %s is empty, which could turn a protection off or select another target (set it, or write ${%s:-DEFAULT})", name, name)
	case ok:
		return "", nil
	}
	return "", fmt.Errorf("environment variable %s is not set (write ${%s:-} to allow that)", name, name)
}

func validVariable(name string) bool {
	for i, c := range name {
		letter := c == '_' || c >= 'A' && c <= 'Z' || c >= 'a' && c <= 'z'
		if !letter && (i == 0 || c < '0' || c > '9') {
			return false
		}
	}
	return name != ""
}
