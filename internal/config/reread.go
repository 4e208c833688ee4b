package config

import (
	"maps"
	"reflect"
)

// isReloadable reports whether the setting takes effect when a running node rereads its settings.
func (s setting) isReloadable() bool { return s.tag.Get("reread") != "" }

// ReloadableKeys lists the settings that take effect when a running node rereads its settings.
func ReloadableKeys() []string {
	var keys []string
	var c Config
	for _, s := range c.settings() {
		if s.isReloadable() {
			keys = append(keys, s.key)
		}
	}
	return keys
}

// Reread merges newly loaded settings, fresh, into the settings c of a running node. Settings that can change at run
// time come from fresh, and all others from c. changed lists the keys that now have a new value, and waiting lists the
// keys whose new value requires a restart.
func (c Config) Reread(fresh Config) (now Config, changed, waiting []string) {
	now = c
	now.Sources = maps.Clone(c.Sources)
	others := fresh.settings()
	for i, s := range now.settings() {
		switch other := others[i]; {
		case reflect.DeepEqual(s.value.Interface(), other.value.Interface()) || s.tag.Get("ignored") != "":
		case s.isReloadable():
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
