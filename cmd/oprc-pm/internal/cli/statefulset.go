package cli

import (
	"regexp"
	"strconv"
)

// Replica is a pod of a StatefulSet.
type Replica struct {
	Pod, Set string
	// Ordinal is the pod's number in the set. Kubernetes scales down by ordinal.
	Ordinal int
}

// replicaName is how Kubernetes names the pods of a StatefulSet.
var replicaName = regexp.MustCompile(`^([a-z0-9][-a-z0-9.]*)-([0-9]{1,9})$`)

// Pod returns the StatefulSet replica that this program runs in, if any. It goes by the node's
// name, which is the pod's name.
func (p *Env) Pod(name string) (Replica, bool) {
	parts := replicaName.FindStringSubmatch(name)
	// Kubernetes sets this in every pod, regardless of which services exist.
	if parts == nil || p.Getenv("KUBERNETES_SERVICE_HOST") == "" {
		return Replica{}, false
	}
	ordinal, err := strconv.Atoi(parts[2])
	return Replica{Pod: name, Set: parts[1], Ordinal: ordinal}, err == nil
}
