package web

import (
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// CheckFilters refuses a query parameter that resembles one that the handler has read. A handler that takes over the
// connection must call it first.
func CheckFilters(rq Request) error {
	for _, name := range rq.UnknownParameters() {
		for _, known := range rq.KnownParameters.Names {
			if resembles(name, known) {
				return InvalidField(Printable([]byte(name)), "is not a known query parameter, did you mean %s?", known)
			}
		}
	}
	return nil
}

// resembles reports whether name is a misspelling of known, or the same with a word more or less. Very short names and
// those with another first letter are within two edits of too many names to count as misspellings.
func resembles(name, known string) bool {
	name = strings.ToLower(name)
	if strings.HasPrefix(known, name+"_") || strings.HasSuffix(known, "_"+name) || strings.HasPrefix(name, known+"_") {
		return true
	}
	return len(name) >= 3 && name[0] == known[0] && model.Nearest(name, []string{known}) != ""
}
