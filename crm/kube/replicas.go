package kube

import "context"

var statefulSets = resource{Group: "apps", Version: "v1", Resource: "statefulsets"}

// statefulSet has the fields that determine which pods should exist. Kubernetes fills in the number
// of replicas if it is unset.
type statefulSet struct {
	Metadata metadata `json:"metadata"`
	Spec     struct {
		Replicas int64 `json:"replicas"`
		Ordinals struct {
			Start int64 `json:"start"`
		} `json:"ordinals"`
	} `json:"spec"`
}

// ScaledDown reports whether a StatefulSet is being scaled down past the pod with the given
// ordinal, and returns its desired number of replicas. It reports false if the whole set is stopped
// or deleted, because then no other pod remains to take over.
func (n *Namespace) ScaledDown(ctx context.Context, set string, ordinal int) (down bool, replicas int, err error) {
	s, err := get[statefulSet](ctx, n, statefulSets, set)
	if err != nil {
		return false, 0, err
	}
	first, count := s.Spec.Ordinals.Start, s.Spec.Replicas
	outside := int64(ordinal) < first || int64(ordinal) >= first+count
	return count > 0 && !s.Metadata.deleting() && outside, int(count), nil
}
