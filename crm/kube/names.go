package kube

import (
	"strconv"
	"strings"
)

// maxName is the maximum length of a DNS label.
const maxName = 63

// runtimeName returns the name of the ClassRuntime (the CRM's custom resource) that the CRM creates for a unit's id.
func runtimeName(id string) string {
	return strings.Trim(strings.Map(func(r rune) rune {
		switch {
		case r >= 'a' && r <= 'z', r >= '0' && r <= '9':
			return r
		case r >= 'A' && r <= 'Z':
			return r - 'A' + 'a'
		}
		return '-'
	}, id), "-")
}

// baseName returns the name prefix of all objects that the CRM creates for a ClassRuntime. It
// equals the ClassRuntime's name if that begins with a letter and is not too long.
func baseName(runtime string) string {
	if runtime == "" {
		return "default"
	}
	if runtime[0] >= '0' && runtime[0] <= '9' {
		runtime = "a" + runtime
	}
	return strings.TrimRight(runtime[:min(len(runtime), maxName)], "-")
}

// functionName returns the name of the object that runs a function. It depends on the function's
// position among all functions, whatever their kind.
func functionName(base string, i, total int) string {
	if total <= 1 {
		return base
	}
	return base + "-fn-" + strconv.Itoa(i)
}

func gridName(base string) string { return base + "-odgm" }

// boundedName truncates a name from a cluster before we store it. The limit is the maximum in Kubernetes, so only a
// malicious cluster sends a longer name.
func boundedName(name string) string { return strings.ToValidUTF8(name[:min(len(name), 253)], "") }
