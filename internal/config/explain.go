package config

import (
	"errors"
	"fmt"
	"strings"
	"syscall"
)

// HowToSet lists the ways to set a key, for use in messages that ask the user to set it.
func HowToSet(key string) string {
	var c Config
	for _, s := range c.settings() {
		if s.key != key {
			continue
		}
		ways := []string{key}
		if name := s.tag.Get("flag"); name != "" {
			ways = append([]string{"--" + name}, ways...)
		}
		variables := s.variables()
		return strings.Join(append(ways, variables[min(1, len(variables)-1)]), ", ")
	}
	return key
}

// listenHints tell the user what to do when listening on an address fails.
var listenHints = []struct {
	err  error
	hint string
}{
	{syscall.EADDRINUSE, "stop the process that uses it, or give another address"},
	{syscall.EADDRNOTAVAIL, "this machine has no such address: give one of its addresses, or 0.0.0.0 for all"},
	{syscall.EACCES, "this user may not listen on that port: use 1024 or higher"},
}

// ListenError adds advice to an error from listening on the address in the setting key.
func ListenError(key string, err error) error {
	if err == nil {
		return nil
	}
	for _, known := range listenHints {
		// Also compare the text, because some libraries do not wrap the error. The verb %.0w wraps known.err without
		// printing it, so that errors.Is finds it in the result.
		if errors.Is(err, known.err) || strings.Contains(err.Error(), known.err.Error()) {
			return fmt.Errorf("%w%.0w: %s (%s)", err, known.err, known.hint, HowToSet(key))
		}
	}
	return fmt.Errorf("%w (%s)", err, HowToSet(key))
}
