package kube

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// A claim (PersistentVolumeClaim) outlives its deployment, and its name does not include the deployment's project. So
// annotations record the claim's owner, which keeps a deployment of another project from getting the objects on it.
// They are written for a new unit, whenever the owner changes in a unit's Note (the annotation that describes the
// unit), and when the deployment's last unit leaves the cluster. A claim without them, such as one from release 0.14 or
// one that a user created, goes to the first deployment that uses it.

const (
	// projectAnnotation on a claim holds ClaimOwner.Project, and ownerAnnotation holds ClaimOwner.Created.
	projectAnnotation, ownerAnnotation = "oprc-pm/project", "oprc-pm/deployment-created"
)

// ErrOtherProject means that a claim holds the objects of another project. Such an error also matches ErrNotYet.
var ErrOtherProject = errors.New("the claim belongs to another project")

// ClaimOwner identifies the deployment that uses a claim. For the zero value, no owner is written to the claim.
type ClaimOwner struct {
	Project string `json:"project"`
	// Created is the deployment's creation time, which distinguishes it from earlier deployments with the same key. It
	// lets a deployment keep its claims when it moves to another project, even the claims in clusters that are
	// unreachable at that time.
	Created string `json:"created"`
}

// OwnerOf returns the ClaimOwner that identifies a deployment.
func OwnerOf(d *model.Deployment) ClaimOwner {
	owner := ClaimOwner{Project: cmp.Or(d.Project, model.DefaultProject)}
	if d.CreatedAt != nil {
		owner.Created = d.CreatedAt.UTC().Format(time.RFC3339Nano)
	}
	return owner
}

// MayUseClaimOf reports whether the deployment o may use a claim whose recorded owner is mark. It may if no owner is
// recorded, or if the project or the deployment is the same.
func (o ClaimOwner) MayUseClaimOf(mark ClaimOwner) bool {
	return mark.Project == "" || mark.Project == o.Project || mark.Created != "" && mark.Created == o.Created
}

func (c *claim) owner() ClaimOwner {
	return ClaimOwner{Project: c.Metadata.Annotations[projectAnnotation], Created: c.Metadata.Annotations[ownerAnnotation]}
}

// addTo adds the owner's annotations to a map of annotations, and returns the map.
func (o ClaimOwner) addTo(annotations map[string]any) map[string]any {
	if o.Project != "" {
		annotations[projectAnnotation], annotations[ownerAnnotation] = o.Project, o.Created
	}
	return annotations
}

// WithOwner returns a copy of f that names the deployment that wants the claim. CheckOwner checks that owner, and
// EnsureClaim records it on the claim.
func (f FoundClaim) WithOwner(owner ClaimOwner) FoundClaim {
	f.owner = owner
	return f
}

// CheckOwner returns ErrOtherProject if a claim may hold objects of one project, and the deployment that wants the
// claim belongs to another. The message does not name the claim's project, because the user may not be allowed to see
// it.
func (n *Namespace) CheckOwner(found FoundClaim) error {
	if !found.isForeign() || found.live.oursAndEmpty() {
		return nil
	}
	return &Error{Kind: ErrNotYet, Err: ErrOtherProject, Message: fmt.Sprintf(
		"another project owns the claim; use another key, or run kubectl -n %s annotate --overwrite pvc %s %s=%s",
		n.name, found.live.Metadata.Name, projectAnnotation, found.owner.Project)}
}

func (f FoundClaim) isForeign() bool {
	return f.owner.Project != "" && !f.owner.MayUseClaimOf(f.live.owner())
}

// mark writes the given annotations, and those of the owner, to a claim. It does not change a claim of another project.
// Missing permissions are ignored, because they must block neither the start nor the deletion of a unit.
func (n *Namespace) mark(ctx context.Context, found FoundClaim, annotations map[string]any) error {
	if found.live.owner() != found.owner {
		found.owner.addTo(annotations)
	}
	err := found.err
	if err == nil && len(annotations) > 0 && !found.isForeign() {
		err = n.annotate(ctx, found.live.Metadata.Name, "", annotations)
	}
	if hasNoLiveClaim(err) || IsMissingPermission(err) {
		return nil
	}
	return err
}

// MarkOwner records the new owner on a unit's claim, if next changes the owner in the unit's Note. Call it before
// WriteNote, so that it is repeated after a failure. It does nothing for a unit's first Note, because EnsureClaim has
// just recorded the owner.
func (n *Namespace) MarkOwner(ctx context.Context, s *State, next Note) error {
	if next.Volume == nil || s.Note.Unit == "" || next.Owner == s.Note.Owner {
		return nil
	}
	return n.mark(ctx, n.FindClaim(ctx, next.Volume.Claim).WithOwner(next.Owner), map[string]any{})
}
