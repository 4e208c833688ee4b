package webhooks

import (
	"path"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
)

// wants reports whether an event passes the webhook's filters.
func wants(w config.Webhook, e model.Event) bool {
	return anyOf(w.Types, func(severity string) bool { return severity == string(e.Type) }) &&
		anyOf(w.Reasons, func(pattern string) bool { return matches(pattern, e.Reason) }) &&
		anyOf(w.Objects, func(object string) bool {
			kind, pattern, _ := strings.Cut(object, "/")
			return kind == e.Kind && matches(pattern, e.Name)
		})
}

// anyOf reports whether any item matches. An empty list matches everything.
func anyOf(list []string, match func(string) bool) bool {
	return len(list) == 0 || slices.ContainsFunc(list, match)
}

// matches matches text against a pattern that the settings have already validated.
func matches(pattern, text string) bool {
	found, err := path.Match(pattern, text)
	return err == nil && found
}
