package model

import (
	"fmt"
	"strconv"
	"strings"
)

// Counted formats a number with its noun: 1 unit, 2 units.
func Counted(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return strconv.Itoa(n) + " " + noun + "s"
}

// NameList formats names for a message and shortens a long list.
func NameList(names []string) string {
	const enough = 10
	if len(names) > enough {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:enough], ", "), len(names)-enough)
	}
	return strings.Join(names, ", ")
}
