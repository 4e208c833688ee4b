package platform

import (
	"cmp"
	"fmt"
	"strings"
)

// Labels that CRMs put on the objects that they create.
const (
	idLabel    = "oaas.io/deployment-id"
	ownerLabel = "oaas.io/owner"
	classLabel = "oaas.io/class"
)

// ResourceName returns the name of the ClassRuntime that a CRM creates for an id. Ids that differ
// only in special characters map to the same resource.
func ResourceName(id string) string { return strings.Trim(dashed(id), "-") }

func dashed(id string) string {
	return strings.Map(func(c rune) rune {
		switch {
		case c >= 'a' && c <= 'z', c >= '0' && c <= '9':
			return c
		case c >= 'A' && c <= 'Z':
			return c - 'A' + 'a'
		}
		return '-'
	}, id)
}

// serviceBase returns the name prefix of a class's services: at most 63 characters, not starting
// with a digit.
func serviceBase(name string) string {
	base := ResourceName(name)
	if base != "" && base[0] >= '0' && base[0] <= '9' {
		base = "a" + base
	}
	base = strings.TrimRight(base[:min(len(base), maxLabel)], "-")
	return cmp.Or(base, "default")
}

// functionService returns the name of a function's Deployment and service. It depends on how many
// functions the class has.
func functionService(class string, index, total int) string {
	if total == 1 {
		return serviceBase(class)
	}
	return fmt.Sprintf("%s-fn-%d", serviceBase(class), index)
}

func gridName(class string) string { return serviceBase(class) + "-odgm" }

func serviceURL(service, namespace string) string {
	return "http://" + service + "." + namespace + ".svc.cluster.local/"
}

// serviceOf returns the service that a URL points to.
func serviceOf(url string) string {
	host, _, _ := strings.Cut(strings.TrimPrefix(url, "http://"), "/")
	name, _, _ := strings.Cut(host, ".")
	name, _, _ = strings.Cut(name, ":")
	return name
}
