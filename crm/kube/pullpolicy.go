package kube

import (
	"context"
	"errors"
)

// Kubernetes derives a container's imagePullPolicy from its first image, and keeps it when the image changes.
// With Always, the container does not start while its registry is out of reach.

const (
	pullAlways = "Always"
	// pullManager is the field manager with which we replace an imagePullPolicy that Kubernetes has defaulted to
	// Always.
	pullManager = "oprc-pm-pull"
)

// pullOnlyIfAbsent changes a container's imagePullPolicy from the default Always to IfNotPresent. Call it only if the
// pods are about to be replaced anyway. A policy that the CRM or a user has set stays.
func (n *Namespace) pullOnlyIfAbsent(ctx context.Context, d *deployment, c *container) error {
	if c.ImagePullPolicy != pullAlways {
		return nil
	}
	d.Metadata.ResourceVersion = "" // its status may change all the time
	fields := map[string]any{"name": c.Name, "imagePullPolicy": "IfNotPresent"}
	err := n.apply(ctx, pullManager, d, false, map[string]any{"template": map[string]any{"spec": map[string]any{"containers": []any{fields}}}})
	if errors.Is(err, ErrConflict) {
		return nil // another manager owns the field
	}
	return err
}
