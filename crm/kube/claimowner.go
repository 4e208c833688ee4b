package kube

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// A claim outlives its deployment, and its name says nothing of a project. So it has a mark, which keeps its objects from
// a deployment of another project. The mark is written for a new unit, whenever the owner in a unit's note changes, and
// when the last unit leaves. A claim without one, as from release 0.14 or from a user, goes to the first who uses it.

const (
	// projectAnnotation on a claim holds ClaimOwner.Project, and ownerAnnotation holds ClaimOwner.Created.
	projectAnnotation, ownerAnnotation = "oprc-pm/project", "oprc-pm/deployment-created"
)

// ErrOtherProject matches the ErrNotYet of a claim with the objects of another project.
var ErrOtherProject = errors.New("the claim belongs to another project")

// ClaimOwner identifies the deployment that uses a claim. The zero value marks nothing.
type ClaimOwner struct {
	Project string `json:"project"`
	// Created tells the deployment from earlier ones with its key. So it keeps its claims when it moves to another project,
	// also those that are out of reach at that time.
	Created string `json:"created"`
}

// OwnerOf returns the owner that a deployment is.
func OwnerOf(d *model.Deployment) ClaimOwner {
	owner := ClaimOwner{Project: cmp.Or(d.Project, model.DefaultProject)}
	if d.CreatedAt != nil {
		owner.Created = d.CreatedAt.UTC().Format(time.RFC3339Nano)
	}
	return owner
}

// MayTake reports whether a deployment may have the objects that have a mark.
func (o ClaimOwner) MayTake(mark ClaimOwner) bool {
	return mark.Project == "" || mark.Project == o.Project || mark.Created != "" && mark.Created == o.Created
}

func (c *claim) owner() ClaimOwner {
	return ClaimOwner{Project: c.Metadata.Annotations[projectAnnotation], Created: c.Metadata.Annotations[ownerAnnotation]}
}

// addTo adds the mark to the annotations of a claim, and returns those.
func (o ClaimOwner) addTo(annotations map[string]any) map[string]any {
	if o.Project != "" {
		annotations[projectAnnotation], annotations[ownerAnnotation] = o.Project, o.Created
	}
	return annotations
}

// For names the deployment that wants the claim, for CheckOwner and for the mark that EnsureClaim writes.
func (f FoundClaim) For(owner ClaimOwner) FoundClaim {
	f.owner = owner
	return f
}

// CheckOwner returns ErrOtherProject if a claim may hold objects that its new user must not get. The message does not name
// their project, which that user may not see.
func (n *Namespace) CheckOwner(found FoundClaim) error {
	if !found.isForeign() || found.live.oursAndEmpty() {
		return nil
	}
	return &Error{Kind: ErrNotYet, Err: ErrOtherProject, Message: fmt.Sprintf(
		"another project owns the claim; use another key, or run kubectl -n %s annotate --overwrite pvc %s %s=%s",
		n.name, found.live.Metadata.Name, projectAnnotation, found.owner.Project)}
}

func (f FoundClaim) isForeign() bool {
	return f.owner.Project != "" && !f.owner.MayTake(f.live.owner())
}

// mark adds the owner's mark to other annotations, and writes them to the claim. It leaves the claim of another project
// alone. Missing rights are no error, because they must neither stop a unit nor keep it from leaving.
func (n *Namespace) mark(ctx context.Context, found FoundClaim, annotations map[string]any) error {
	if found.live.owner() != found.owner {
		found.owner.addTo(annotations)
	}
	err := found.err
	if err == nil && len(annotations) > 0 && !found.isForeign() {
		err = n.annotate(ctx, found.live.Metadata.Name, "", annotations)
	}
	if hasNoLiveClaim(err) || LacksRight(err) {
		return nil
	}
	return err
}

// MarkOwner marks the claim of a unit, if its next note changes the owner. Call it before Write, so that it is repeated
// after a failure. The first note needs no mark, because EnsureClaim has just written that.
func (n *Namespace) MarkOwner(ctx context.Context, s *State, next Note) error {
	if next.Volume == nil || s.Note.Unit == "" || next.Owner == s.Note.Owner {
		return nil
	}
	return n.mark(ctx, n.FindClaim(ctx, next.Volume.Claim).For(next.Owner), map[string]any{})
}
