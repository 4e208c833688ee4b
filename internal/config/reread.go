package config

import (
	"maps"
	"reflect"
)

// changes reports whether the setting takes effect when a running node rereads its settings.
func (s setting) changes() bool { return s.tag.Get("reread") != "" }

// Rereadable lists the settings that take effect when a running node rereads its settings.
func Rereadable() []string {
	var keys []string
	var c Config
	for _, s := range c.settings() {
		if s.changes() {
			keys = append(keys, s.key)
		}
	}
	return keys
}

// Reread returns the settings of a node that was running with c and has just read fresh. Settings
// that can change at run time come from fresh, and all others from c. changed lists the settings
// that now have a new value, and waiting lists those whose new value requires a restart.
func (c Config) Reread(fresh Config) (now Config, changed, waiting []string) {
	now = c
	now.Sources = maps.Clone(c.Sources)
	others := fresh.settings()
	for i, s := range now.settings() {
		switch other := others[i]; {
		case reflect.DeepEqual(s.value.Interface(), other.value.Interface()) || s.tag.Get("ignored") != "":
		case s.changes():
			s.value.Set(other.value)
			changed = append(changed, s.key)
			if source, given := fresh.Sources[s.key]; given {
				now.note(s.key, source)
			} else {
				delete(now.Sources, s.key)
			}
		default:
			waiting = append(waiting, s.key)
		}
	}
	return now, changed, waiting
}
