package show

import (
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/model"
)

// MembersOf returns the sorted keys of the members of a deployment's group, as far as its status knows them. They
// always include its own.
func MembersOf(d model.Deployment) []string {
	keys := []string{d.Key}
	if s := d.RolloutStatus; d.Group() != "" && s != nil && s.Group == d.Group() {
		keys = append(keys, s.GroupMembers()...)
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// GroupText names a group and all its members, as in "web (stock, till)". It is "" if there is no group.
func GroupText(group string, members []string) string {
	if group == "" {
		return ""
	}
	return cli.Cell(group + " (" + strings.Join(members, ", ") + ")")
}
