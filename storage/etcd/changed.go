package etcd

import (
	"errors"
	"fmt"
	"strings"
)

// ErrChanged means that the keys do not match the committed entries, and that a node cannot resolve
// this by itself.
var ErrChanged = errors.New("the keys in etcd were changed by something other than oprc-pm")

// maxNamed is the maximum number of keys that an error lists.
const maxNamed = 10

// changedError lists the keys that are known to differ.
func changedError(cause error, r Acceptance) error {
	var known []string
	for _, d := range r.Differences {
		known = append(known, d.String())
	}
	for _, c := range r.lost {
		known = append(known, c.Key+" "+c.Why)
	}
	if more := len(known) - maxNamed; more > 0 {
		known = append(known[:maxNamed], fmt.Sprintf("and %d more", more))
	}
	text := "; "
	if len(known) > 0 {
		text = ": " + strings.Join(known, ", ") + "; "
	}
	if !r.Complete {
		text += "more may differ, because the earlier values are compacted; "
	}
	return fmt.Errorf(`%w%s"oprc-pm cluster accept-etcd" shows what accepting the keys as they are would change, and does it with --yes`, cause, text)
}
