package config

import (
	"fmt"
	"reflect"
	"strings"
	"unicode"
)

// A Flag is the command-line flag of a setting. It implements pflag.Value.
type Flag struct {
	Name, Usage string
	// Choices are the allowed values, if the setting lists them.
	Choices []string

	// setting holds the default until the first call of Set, and then the flag's value.
	setting setting
	given   bool
}

// Flags returns a flag, with its help, for each setting that has one.
func Flags() []*Flag {
	var flags []*Flag
	defaults := DefaultConfig()
	for _, s := range defaults.settings() {
		if name := s.tag.Get("flag"); name != "" {
			flags = append(flags, &Flag{Name: name, Usage: s.usage(), Choices: s.alternatives(), setting: s})
		}
	}
	return flags
}

// usage returns the help text of the setting's flag. If the first word has no lower-case letters, such as DIR, it is
// the placeholder for the flag's value, and is put in backquotes as the flag library requires. The names of the
// environment variables in the setting's tag "env" are appended.
func (s setting) usage() string {
	text := s.tag.Get("usage")
	placeholder, rest, _ := strings.Cut(text, " ")
	if !strings.ContainsFunc(placeholder, unicode.IsLower) {
		text = "`" + placeholder + "` " + rest
	}
	if variables := splitList(s.tag.Get("env")); len(variables) > 0 {
		text += " (" + strings.Join(variables, ", ") + ")"
	}
	return text
}

// String returns the default that the help shows.
func (f *Flag) String() string {
	if f.setting.value.Kind() == reflect.Slice {
		return strings.Join(f.setting.value.Interface().([]string), ",")
	}
	return fmt.Sprint(f.setting.value.Interface())
}

// Set sets the flag's value. A list may be given in several parts.
func (f *Flag) Set(text string) error {
	if f.given && f.setting.value.Kind() == reflect.Slice {
		text = f.String() + "," + text
	}
	f.given = true
	return f.setting.set(text)
}

// Type returns the placeholder that the help shows if the usage has none.
func (f *Flag) Type() string { return f.setting.value.Kind().String() }

// apply copies the value into c if the flag was given.
func (f *Flag) apply(c *Config) {
	if !f.given {
		return
	}
	for _, s := range c.settings() {
		if s.key == f.setting.key {
			s.value.Set(f.setting.value)
			c.note(s.key, "--"+f.Name)
		}
	}
}
